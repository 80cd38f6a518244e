/**
 * The symbols on the lines of the marble diagram. Similar ones share a path, because a browser
 * needs more time for each element than for each shape.
 */
import type { TemplateResult } from 'lit/html.js';
import { svg } from 'lit/html.js';

export interface DiagramSymbol {
  readonly x: number;
  readonly y: number;
  readonly classes: string;
  /** A path around the current point, in relative commands. */
  readonly shape: string;
  /** The value that a message writes. */
  readonly value?: string | undefined;
  /** The text of the tooltip. */
  readonly describe: () => string;
}

/** Symbols with the same classes that share a path. */
type Layer = [DiagramSymbol, ...DiagramSymbol[]];

/** In pixels. */
export const symbolWidth = 14;

/** Expects the symbols from left to right. */
export function symbolsView(symbols: readonly DiagramSymbol[]): TemplateResult[] {
  return layersOf(symbols).map((layer) => {
    const path = layer.map(({ x, y, shape }) => `M${x} ${y}${shape}`).join('');
    const values = layer.flatMap(({ x, y, value }) => valueView(x, y, value) ?? []);
    const onMove = (event: PointerEvent): void => setTooltip(layer, event);
    return svg`<g class=${layer[0].classes} @pointermove=${onMove}>
      <title></title><path d=${path} />${values}</g>`;
  });
}

/** The value on the symbol of a message. */
export function valueView(x: number, y: number, value = ''): TemplateResult | null {
  if (value === '') return null;
  return svg`<text x=${x} y=${y + 3.5}>${value.length > 2 ? '…' : value}</text>`;
}

/** Symbols that overlap get different layers: in one path, their outlines would cross. */
export function layersOf(symbols: readonly DiagramSymbol[]): Layer[] {
  const layers: Layer[] = [];
  for (const symbol of symbols) {
    const overlaps = ({ x, y }: DiagramSymbol): boolean =>
      y === symbol.y && symbol.x - x < symbolWidth;
    const free = layers.find(
      (layer) => layer[0].classes === symbol.classes && !layer.some(overlaps),
    );
    if (free === undefined) layers.push([symbol]);
    else free.push(symbol);
  }
  return layers;
}

/** Describes the symbol that is nearest to the pointer. */
function setTooltip(layer: Layer, { currentTarget, clientX, clientY }: PointerEvent): void {
  const group = currentTarget as SVGGElement;
  const pointer = new DOMPoint(clientX, clientY).matrixTransform(group.getScreenCTM()?.inverse());
  const distance = ({ x, y }: DiagramSymbol): number => Math.hypot(x - pointer.x, y - pointer.y);
  const nearest = layer.reduce((best, each) => (distance(each) < distance(best) ? each : best));
  group.querySelector('title')?.replaceChildren(nearest.describe());
}
