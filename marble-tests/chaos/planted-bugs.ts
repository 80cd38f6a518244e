/** Bugs that the chaos suite must find. Each replaces a text that its built file has once. */

export interface PlantedBug {
  readonly bug: string;
  /** Relative to the root of the package. */
  readonly file: string;
  readonly before: string;
  readonly after: string;
  /** At least one of the reported violations matches it. */
  readonly found: RegExp;
}

/** The history of the clients is not linearizable. */
const unexplained = /^no order explains /;

/** The same, or a watch reported a put twice. */
const unexplainedOrTwice = /^(?:no order explains |watch: key .* was received at \d+,\d+: )/;

/** A repeated request was applied again, so the replicas or the versions differ. */
const appliedAgain = /was applied (?:at|as) .* and again|has the digest/;

/** In the key-value server and its clients. */
export const keyValueBugs: readonly PlantedBug[] = [
  {
    bug: 'a write is acknowledged before it is on the disk',
    file: 'dist/adapters/storage/disk/disk-store.js',
    before: 'await log.write(actions);',
    // Still one after the other.
    after:
      'globalThis.written = Promise.resolve(globalThis.written)' +
      '.then(() => log.write(actions)).catch(() => process.exit(1));',
    // A write after the log was closed ends the process.
    found: /^the traces are not Raft: recovery: |has ended by itself, with exit code 1$/,
  },
  {
    bug: 'an entry of an older term is committed by counting replicas (§5.4.2)',
    file: 'dist/lib/commitment.js',
    before: ' || index < state.termStart',
    after: '',
    found: /^the traces are not Raft: commitment: /,
  },
  {
    bug: 'a node loses its vote when it restarts',
    file: 'dist/adapters/storage/disk/disk-store.js',
    before: ': { currentTerm, votedFor }',
    after: ': { currentTerm, votedFor: null }',
    found: /^the traces are not Raft: recovery: /,
  },
  // The bugs below leave the Raft log correct. They affect the clients of one interface.
  {
    bug: 'HTTP reports an unknown outcome as not applied',
    file: 'dist/adapters/key-value/http.js',
    before: "errorReply(unknownStatus, 'unknown', text)",
    after: "errorReply(503, 'noLeader', text)",
    found: unexplained,
  },
  {
    bug: 'HTTP acknowledges a put whose outcome is unknown',
    file: 'dist/adapters/key-value/http.js',
    before: "errorReply(unknownStatus, 'unknown', text)",
    after: '({ status: 204 })',
    found: unexplained,
  },
  {
    bug: 'a command of a batch is acknowledged and lost',
    file: 'dist/adapters/rpc/server-connection.js',
    before: 'for (const received of decodeRequests(protocol, frame))',
    after:
      'for (const [at, received] of decodeRequests(protocol, frame).entries())\n' +
      "if (at === 3 && received.asked.request.type === 'dispatch')\n" +
      "this.send(received.asked.id, { type: 'result', result: Uint8Array.of(0) });\nelse ",
    found: unexplained,
  },
  {
    bug: 'the typed client reports an unknown outcome as not applied',
    file: 'dist/adapters/rpc/protocol.js',
    before: 'return new OutcomeUnknown(text)',
    after: 'return new NotApplied(text)',
    found: unexplained,
  },
  {
    bug: 'the typed client repeats a put whose connection was lost',
    file: 'dist/adapters/rpc/client.js',
    before: 'if (!isRepeatable)',
    after: 'if (false)',
    found: unexplainedOrTwice,
  },
  {
    bug: 'the command line acknowledges a put that it has not sent',
    file: 'dist/adapters/cli/client-commands.js',
    before: 'await request(requested, options)',
    after: "requested.type === 'command' ? { type: 'done' } : await request(requested, options)",
    found: unexplained,
  },
  {
    bug: 'a stale read returns a value that was never written',
    file: 'dist/adapters/replica/node-requests.js',
    before: 'if (!this.options.saved.isLoading)',
    after:
      "return { type: 'reply', reply: new Uint8Array(Buffer.from('\\x01made up')) }; if (false)",
    found: /^a stale read of a value that was not written: /,
  },
  {
    bug: 'a watch skips changes that the node no longer keeps',
    file: 'dist/adapters/key-value/watch.js',
    before: 'isBehind = after < recent.startIndex',
    after: 'isBehind = false',
    found: /^watch: .* missed \d+, /,
  },
  {
    bug: 'a watch begins at the index of a node that is behind',
    file: 'dist/adapters/key-value/watch.js',
    before: 'request.from === null ? node.appliedIndex : request.from - 1',
    after:
      'request.from === null ? node.appliedIndex : Math.min(node.appliedIndex, request.from - 1)',
    found: /^watch: .*: (?:watching|changes) \d+ after \d+$/,
  },
  {
    bug: 'a watch on the command line skips an entry when it moves to the next node',
    file: 'dist/adapters/key-value/watch-client.js',
    before: 'from = nextIndex(update.index);',
    after: 'from = nextIndex(update.index) + 1;',
    found: /^watch: command missed \d+, |command: .* by its events, but .* in the store$/,
  },
  {
    bug: 'the dashboard keeps showing an old role',
    file: 'dist/adapters/server/dashboard/feed.js',
    before: ' = this.options.status();\n        const { commit',
    after:
      ' = { ...this.options.status(), ...(this.old ??= (({ role, leader }) =>' +
      ' ({ role, leader }))(this.options.status())) };\n        const { commit',
    found: /^view: .*: .* of term \d+, led by .*, after /,
  },
  {
    bug: 'the dashboard misses that the end of a log was replaced',
    file: 'dist/adapters/server/dashboard/feed.js',
    before: "if (action.type === 'persist')",
    after: "if (action.type === 'persist' && Math.random() < 0.9)",
    found: /^view: .* (?:committed in a log up to|led by)/,
  },
  {
    bug: 'one of several dashboards does not receive a frame',
    file: 'dist/adapters/server/dashboard/server.js',
    before: 'socket.send(frame);',
    after: 'if (Math.random() < 0.99) socket.send(frame);',
    found: /^view: .* missed a frame of /,
  },
  {
    bug: 'the dashboard server acknowledges a put that it has not made',
    file: 'dist/adapters/server/dashboard/server.js',
    before: 'const outcome = await answer(request, this.who);',
    after:
      "const outcome = request.type === 'put' && id % 5 === 0\n" +
      "? { outcome: 'done', text: '' } : await answer(request, this.who);",
    found: unexplained,
  },
  {
    bug: 'the dashboard server reports an unknown outcome as not applied',
    file: 'dist/adapters/key-value/node.js',
    before: 'return { outcome: answer.type, text: answer.text };',
    after: "return { outcome: 'refused', text: answer.text };",
    found: /^no order explains |^watch: .* it was done 0 times/,
  },
];

/** In replicas and recipes, or in an application that is built on them. */
export const replicaBugs: readonly PlantedBug[] = [
  {
    bug: 'each node applies commands with its newest reducer',
    file: 'dist/adapters/state-machine/versions.js',
    before: 'this.get(this.logged || 1)',
    after: 'this.get(this.newest)',
    found: /has the digest/,
  },
  {
    bug: 'a repeated request is applied again',
    file: 'dist/adapters/replica/state/sessions.js',
    before: 'const answer = session?.answers.find(number);',
    after: 'const answer = undefined;',
    found: /was applied (?:at|as) .* and again/,
  },
  {
    bug: 'snapshots do not have the answers to earlier requests',
    file: 'dist/adapters/replica/state/sessions.js',
    before: 'encodeSessions(copies), { length: Math.ceil(bytes / pieceBytes) }',
    after: 'encodeSessions([]), { length: 0 }',
    found: appliedAgain,
  },
  {
    bug: 'a snapshot reverses the order of the request ids',
    file: 'dist/adapters/replica/state/sessions.js',
    before: 'let at = 0; at < fields.length; at += 5',
    after: 'let at = fields.length - 5; at >= 0; at -= 5',
    found: new RegExp(`${appliedAgain.source}|is still kept`),
  },
  {
    bug: 'no request id is ever removed',
    file: 'dist/adapters/replica/state/sessions.js',
    before: 'this.sessions.size > rememberedClients',
    after: 'false',
    found: /is still kept/,
  },
  {
    bug: 'removed answers still count towards the limit of bytes',
    file: 'dist/adapters/replica/state/sessions.js',
    before: 'this.bytes -= sizeOf(answers.first);',
    after: ';',
    found: appliedAgain,
  },
  {
    bug: 'a linearizable read does not wait for the read index',
    file: 'dist/adapters/replica/local-client.js',
    before: 'this.reach(answer.index, receiver)',
    after: 'receiver.resolve(null)',
    found: /^a read of .* was known before$/,
  },
  {
    bug: 'all holders of a lock get the same token',
    file: 'dist/adapters/recipes/locks.js',
    before: 'index * commandsPerEntry + offset',
    after: '1',
    found: /^the lock token 1 /,
  },
  {
    bug: 'a new effect replaces those that are due',
    file: 'dist/adapters/recipes/effects.js',
    before: 'const more = [...due, ',
    after: 'const more = [',
    found: /its effect was never done$/,
  },
  {
    bug: 'only the first firing of a job is known',
    file: 'dist/adapters/recipes/jobs.js',
    before: '.slice(-knownFirings)',
    after: '.slice(0, 1)',
    found: /^the job of .* ran again/,
  },
  {
    bug: 'permits of one window are used in the next',
    file: 'dist/adapters/recipes/rate-limit.js',
    before: 'if (window > this.window)',
    after: 'if (false)',
    found: /permits in window/,
  },
  {
    bug: 'a new window of the rate limit has the permits of the old one as well',
    file: 'dist/adapters/recipes/rate-limit.js',
    before: 'limit - current.leased',
    after: 'limit',
    found: /permits in window/,
  },
  {
    bug: 'a setting is replaced although its version has changed',
    file: 'dist/adapters/recipes/settings.js',
    before: 'version === null || version === present',
    after: 'true',
    found: /should replace version/,
  },
  {
    bug: 'a linearizable read of a setting is stale',
    file: 'dist/adapters/recipes/settings.js',
    before: 'r.read((state) => settingOf(state, name))',
    after: "r.read((state) => settingOf(state, name), { consistency: 'stale' })",
    found: /was acknowledged before$/,
  },
  {
    bug: 'the stream of a setting misses later changes',
    file: 'dist/adapters/recipes/settings.js',
    before: 'a.version === b.version',
    after: 'a.version === b.version || b.version > 20',
    found: /received .* up to version/,
  },
  {
    bug: 'the reducer of an application differs between nodes',
    file: 'marble-tests/chaos/replicas/reducer.mjs',
    before: 'const isMet = ',
    after: 'const isMet = performance.timeOrigin % 2 < 1 || ',
    found: /has the digest/,
  },
];
