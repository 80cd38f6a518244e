/** Charts of one minute: the rate and the latency of requests. */
import { roundUp } from '../../../views/templates/marbles.js';
import type { Load } from '../protocol.js';
import { maxAgeMs } from './timeline.js';
import type { TemplateResult } from 'lit/html.js';
import { html, svg } from 'lit/html.js';

const width = 480;
const height = 96;

type Series = (sample: Sample) => number | null;

/** Shows the minute before `moment`. `end` is the label of that moment. */
export function curves(samples: readonly Sample[], moment: number, end: string): TemplateResult {
  const list = samples.filter(({ at }) => at <= moment).slice(-shownSamples);
  const newest = list.at(-1) ?? { rate: 0, medianMs: null, p99Ms: null };
  const ms = (value: number | null): string => (value === null ? '–' : `${nice(value)} ms`);
  const topRate = roundUp(Math.max(10, ...list.map(({ rate }) => rate)));
  const topMs = roundUp(Math.max(1, ...list.map(({ p99Ms }) => p99Ms ?? 0)));
  return html` <figure>
      <figcaption>
        <span>Successful requests</span>
        <b>${nice(newest.rate)}<small> /s</small></b>
      </figcaption>
      ${chart(end, `${nice(topRate)}/s`, [
        area(list, topRate, ({ rate }) => rate),
        line('rate', list, topRate, ({ rate }) => rate),
      ])}
    </figure>
    <figure>
      <figcaption>
        <span>Latency</span>
        <b>
          <span><i class="sample median"></i>${ms(newest.medianMs)}<small> median</small></span>
          <span><i class="sample p99"></i>${ms(newest.p99Ms)}<small> p99</small></span>
        </b>
      </figcaption>
      ${chart(end, `${nice(topMs)} ms`, [
        line('p99', list, topMs, ({ p99Ms }) => p99Ms),
        line('median', list, topMs, ({ medianMs }) => medianMs),
      ])}
    </figure>`;
}

/** Screen readers get the numbers from the caption. */
function chart(end: string, top: string, content: unknown): TemplateResult {
  return html`<svg class="chart" viewBox="0 0 ${width} ${height + 16}" aria-hidden="true">
    <line class="grid" x1="0" x2=${width} y1="8" y2="8"></line>
    <line class="grid" x1="0" x2=${width} y1=${height / 2 + 4} y2=${height / 2 + 4}></line>
    <line class="grid base" x1="0" x2=${width} y1=${height} y2=${height}></line>
    ${content}
    <text class="scale" x="0" y="20">${top}</text>
    <text class="scale" x="0" y=${height + 14}>a minute earlier</text>
    <text class="scale end" x=${width} y=${height + 14}>${end}</text>
  </svg>`;
}

function pathOf(list: readonly Sample[], top: number, series: Series): string {
  let path = '';
  let isDrawing = false;
  list.forEach((sample, at) => {
    const value = series(sample);
    if (value === null) {
      isDrawing = false;
      return;
    }
    const x = width - ((list.length - 1 - at) * width) / (shownSamples - 1);
    const y = height - (Math.min(value, top) / top) * (height - 8);
    path += `${isDrawing ? 'L' : 'M'}${x.toFixed(1)},${y.toFixed(1)}`;
    // Makes a single point visible.
    if (!isDrawing) path += 'h3';
    isDrawing = true;
  });
  return path;
}

function line(name: string, list: readonly Sample[], top: number, series: Series): TemplateResult {
  return svg`<path class="curve ${name}" d=${pathOf(list, top, series)}></path>`;
}

function area(list: readonly Sample[], top: number, series: Series): TemplateResult {
  const path = pathOf(list, top, series);
  const begin = width - ((list.length - 1) * width) / (shownSamples - 1);
  const closed = path === '' ? '' : `${path}L${width},${height}L${begin.toFixed(1)},${height}z`;
  return svg`<path class="area" d=${closed}></path>`;
}

/** A number with few digits. */
export function nice(value: number): string {
  if (value >= 100) return Math.round(value).toLocaleString('en');
  return value >= 10 || value === 0 ? String(Math.round(value)) : value.toFixed(1);
}

export interface Sample {
  readonly at: number;
  /** Successful requests per second, of all nodes. */
  readonly rate: number;
  /** Of the node with the most requests; null without requests. */
  readonly medianMs: number | null;
  readonly p99Ms: number | null;
}

export const sampleMs = 1000;

const shownSamples = 60;
const maxSamples = maxAgeMs / sampleMs + shownSamples;

export class Samples {
  list: readonly Sample[] = [];
  private readonly loads = new Map<string, readonly Load[]>();

  onLoad(node: string, load: Load): void {
    if (load.elapsedMs > 0) this.loads.set(node, [...(this.loads.get(node) ?? []), load]);
  }

  /** To be called every `sampleMs`. */
  take(at: number): void {
    const loads = [...this.loads.values()];
    const rate = loads.reduce((sum, each) => sum + rateOf(each), 0);
    const [busiest] = loads.flat().sort((a, b) => b.answered - a.answered);
    const { medianMs = null, p99Ms = null } = busiest ?? {};
    this.list = [...this.list, { at, rate, medianMs, p99Ms }].slice(-maxSamples);
    this.loads.clear();
  }
}

/** Divides by the time that the reports cover: a sample has three of them, or four. */
function rateOf(loads: readonly Load[]): number {
  const done = loads.reduce((sum, { answered, failed }) => sum + answered - failed, 0);
  return (1000 * done) / loads.reduce((sum, { elapsedMs }) => sum + elapsedMs, 0);
}
