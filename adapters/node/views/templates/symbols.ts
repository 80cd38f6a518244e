/**
 * The symbols on the lines of the marble diagram. Symbols of one style share an SVG path, because
 * one long path renders faster than many elements.
 */
import { live } from 'lit/directives/live.js';
import type { TemplateResult } from 'lit/html.js';
import { svg } from 'lit/html.js';

export interface DiagramSymbol {
  readonly x: number;
  readonly y: number;
  readonly classes: string;
  /** Relative SVG path commands, starting at (x, y). */
  readonly shape: string;
  /** The value that a message writes. */
  readonly value?: string | undefined;
  /** The text of the tooltip. */
  readonly describe: () => string;
}

/** Symbols with the same classes that share a path. */
type Layer = [DiagramSymbol, ...DiagramSymbol[]];

/** In pixels. */
const maxSymbolWidth = 18;

/** Draws the symbols, which must be sorted by x. Each drawing clears the tooltips. */
export function symbolsView(symbols: readonly DiagramSymbol[]): TemplateResult[] {
  return layersOf(symbols).map((layer) => {
    const path = layer.map(({ x, y, shape }) => `M${x} ${y}${shape}`).join('');
    const values = layer.flatMap(({ x, y, value }) => valueView(x, y, value) ?? []);
    const onMove = (event: PointerEvent): void => setTooltip(layer, event);
    return svg`<g class=${layer[0].classes} @pointermove=${onMove}>
      <title .textContent=${live('')}></title><path d=${path} />${values}</g>`;
  });
}

/** The value on the symbol of a message. */
export function valueView(x: number, y: number, value = ''): TemplateResult | null {
  if (value === '') return null;
  return svg`<text x=${x} y=${y + 3.5}>${value.length > 2 ? '…' : value}</text>`;
}

/** Symbols that overlap get different layers: in one path, their outlines would cross. */
export function layersOf(symbols: readonly DiagramSymbol[]): Layer[] {
  const layers: { readonly layer: Layer; readonly lastXByY: Map<number, number> }[] = [];
  for (const symbol of symbols) {
    const { x, y, classes } = symbol;
    const free = layers.find(
      ({ layer, lastXByY }) =>
        layer[0].classes === classes && x - (lastXByY.get(y) ?? -Infinity) >= maxSymbolWidth,
    );
    if (free === undefined) layers.push({ layer: [symbol], lastXByY: new Map([[y, x]]) });
    free?.layer.push(symbol);
    free?.lastXByY.set(y, x);
  }
  return layers.map(({ layer }) => layer);
}

/** Sets the tooltip to the text of the symbol nearest to the pointer. */
function setTooltip(layer: Layer, { currentTarget, clientX, clientY }: PointerEvent): void {
  const group = currentTarget as SVGGElement;
  const pointer = new DOMPoint(clientX, clientY).matrixTransform(group.getScreenCTM()?.inverse());
  const distance = ({ x, y }: DiagramSymbol): number => Math.hypot(x - pointer.x, y - pointer.y);
  const nearest = layer.reduce((best, each) => (distance(each) < distance(best) ? each : best));
  group.querySelector('title')?.replaceChildren(nearest.describe());
}
