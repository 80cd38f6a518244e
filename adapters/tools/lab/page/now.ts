/** The cluster at the moment that is shown: who leads, the ring, and what clients were told. */
import type { TemplateResult } from 'lit/html.js';
import { html, nothing } from 'lit/html.js';
import { isJointConsensus } from '../../../../lib/index.js';
import { hasQuorum } from '../../../../lib/internal.js';
import { formatShare, leadersAt, newestConfig, nodesAt } from '../../../node/views/internal.js';
import type { RingControls } from '../../../node/views/templates/internal.js';
import { keyedList, ringView } from '../../../node/views/templates/internal.js';
import type { ClientRequest, Run } from '../run/history.js';
import { cutsAt, linkOf } from '../run/plan.js';
import { controls } from './controls.js';
import type { Model } from './model.js';

export function nowView(model: Model): TemplateResult {
  const { run, at } = model;
  const cut = cutsAt(run.plan, at);
  const ring: RingControls = {
    isCut: (a, b) => cut.has(linkOf(a, b)),
    onLink: (a, b) =>
      model.add({ type: ring.isCut(a, b) ? 'heal' : 'cut', on: `${a} | ${b}`, value: '' }),
    onNode: ({ id, view }) =>
      model.add({ type: view.state === 'down' ? 'start' : 'kill', on: id, value: '' }),
  };
  return html`<section class="now" aria-label="Now">
    <p class="headline" aria-live=${model.isPlaying ? 'off' : 'polite'}>
      ${headline(run, at, cut)}
    </p>
    ${run.recordedAt === null ? [ringView(model, at, ring), controls(model)] : ringView(model, at)}
  </section>`;
}

/** Who leads, and whether a majority is with it. */
function headline(run: Run, at: number, cut: ReadonlySet<string>): TemplateResult {
  const nodes = nodesAt(run, at);
  const running = nodes.filter(({ view }) => view.state === 'up');
  const isUp = (id: string): boolean => running.some((each) => each.id === id);
  const needsMajority = !run.plan.broken.includes('majority');
  const leaders = leadersAt(run, at);
  if (leaders.length === 0 && run.recordedAt !== null) {
    return html`<b>No leader</b> in these files at this moment`;
  }
  if (leaders.length === 0) {
    const config = newestConfig(running.length > 0 ? running : nodes);
    const needed = isJointConsensus(config)
      ? 'a majority of each is'
      : `${(config.voters.length >> 1) + 1} are`;
    return needsMajority && !running.some(({ view }) => hasQuorum(view.config, isUp))
      ? html`<b>No majority</b>: only ${formatShare(config, isUp)} nodes run, and ${needed} needed
          to elect a leader`
      : html`<b>No leader</b>: nothing can be written until one is elected`;
  }
  return html`${leaders.map(({ id, view }, number) => {
    const isReached = (each: string): boolean => isUp(each) && !cut.has(linkOf(id, each));
    const reached = formatShare(view.config, isReached);
    const isAble = !needsMajority || hasQuorum(view.config, isReached);
    return html`${number > 0 ? '. ' : ''}<b>${id}</b> leads term
      ${view.term}${
        run.recordedAt !== null
          ? nothing
          : isAble
            ? html` and reaches ${reached} nodes`
            : html`, but reaches only ${reached} nodes: it can’t commit`
      }`;
  })}`;
}

export function clientsView(requests: readonly ClientRequest[], at: number): TemplateResult {
  return html`<h2>What clients were told</h2>
    <ul class="clients">
      ${requests.length === 0 ? html`<li>No client has asked for anything.</li>` : nothing}
      ${keyedList(
        requests,
        (request) => String(request.at),
        (request) => requestView(request, at),
      )}
    </ul>`;
}

function requestView(request: ClientRequest, at: number): TemplateResult {
  const { type, key, value, endedAt } = request;
  const isOver = endedAt !== null && endedAt <= at;
  const outcome = at < request.at ? 'later' : isOver ? request.outcome : 'waits';
  const texts = {
    later: 'not asked yet',
    waits: `waits for ${Math.round(at - request.at)} ms`,
    done: `done in ${Math.round((endedAt ?? 0) - request.at)} ms`,
    unknown: 'no answer',
  };
  const what = type === 'write' ? `${key} = ${value}` : `read ${key}${isOver ? `: ${value}` : ''}`;
  return html`<li class=${outcome}><b>${what}</b> <span>${texts[outcome]}</span></li>`;
}
