/** Checks the file that the nodes write about live settings: see `settings.mjs`. */

type Field = string | number | null;
type Fields = readonly Field[];

/**
 * Reports the violations, and returns the counts as text. `members`: the final members, which must
 * all have received the last version.
 */
export function checkSettings(
  lines: readonly Fields[],
  members: readonly string[],
  reportViolation: (text: string) => void,
): string {
  const of = (kind: string): readonly Fields[] => lines.filter(([each]) => each === kind);
  const [received, reads, acknowledged] = [of('received'), of('read'), of('set')];
  checkVersions([...received, ...reads, ...acknowledged], reportViolation);
  const versions = new Map<string, number>();
  for (const [, name, version, , , run] of received) {
    const place = `${name} of ${run}`;
    const before = versions.get(place) ?? 0;
    if (Number(version) < before)
      reportViolation(`${place} goes from version ${before} to ${version}`);
    versions.set(place, Number(version));
  }
  for (const [, name, version, value, , , expected] of acknowledged) {
    if (expected === null || Number(version) === Number(expected) + 1) continue;
    reportViolation(
      `${value} should replace version ${expected} of ${name}, but has version ${version}`,
    );
  }
  for (const name of new Set(acknowledged.map(([, each]) => each))) {
    const isOf = ([, each]: Fields): boolean => each === name;
    const changes = acknowledged.filter(isOf);
    checkNotStale(changes, [...lines.filter(isOf).flatMap(requestOf)], reportViolation);
    const newest = Math.max(...changes.map(([, , version]) => Number(version)));
    for (const id of members) {
      const isHere = (line: Fields): boolean => isOf(line) && line[4] === id;
      const end = received.filter(isHere).at(-1)?.[2] ?? 0;
      if (Number(end) >= newest) continue;
      reportViolation(
        `${id} received ${name} up to version ${end}, but ${newest} was acknowledged`,
      );
    }
  }
  return [
    `settings received ${received.length}, read ${reads.length}`,
    `set ${acknowledged.length}, refused ${of('refused').length}`,
  ].join(', ');
}

/** Each version has one value, and each value has one version, because values are unique. */
function checkVersions(lines: readonly Fields[], reportViolation: (text: string) => void): void {
  const values = new Map<string, Field>();
  const versions = new Map<string, Field>();
  for (const [, name, version = null, value = null] of lines) {
    const known = values.get(`${name} ${version}`) ?? value;
    values.set(`${name} ${version}`, known);
    if (known !== value) reportViolation(`version ${version} of ${name} is ${known} and ${value}`);
    if (version === 0) continue;
    const first = versions.get(`${name} ${value}`) ?? version;
    versions.set(`${name} ${value}`, first);
    if (first !== version)
      reportViolation(`${value} of ${name} has the versions ${first} and ${version}`);
  }
}

interface SettingRequest {
  readonly begin: number;
  /** The newest version that it has seen. */
  readonly version: number;
  readonly what: string;
}

/** A request must see all changes that were acknowledged before it was sent. */
function requestOf([kind, name, version, value, begin]: Fields): readonly SettingRequest[] {
  if (kind === 'received') return [];
  const own = kind === 'set' ? -1 : 0;
  const at = Number(kind === 'refused' ? value : begin);
  return [{ begin: at, version: Number(version) + own, what: `a ${kind} of ${name}` }];
}

function checkNotStale(
  changes: readonly Fields[],
  requests: readonly SettingRequest[],
  reportViolation: (text: string) => void,
): void {
  const ends = changes
    .map(([, , version, , , end]) => ({ version: Number(version), end: Number(end) }))
    .sort((a, b) => a.end - b.end);
  let at = 0;
  let newest = 0;
  for (const { begin, version, what } of [...requests].sort((a, b) => a.begin - b.begin)) {
    for (; (ends[at]?.end ?? Infinity) < begin; at += 1) {
      newest = Math.max(newest, ends[at]?.version ?? 0);
    }
    if (version < newest)
      reportViolation(`${what} has version ${version}, but ${newest} was acknowledged before`);
  }
}
