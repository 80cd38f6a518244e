/** A check that runs in a page. */

/** Texts with less contrast to their background than WCAG 2.1 requires (1.4.3). */
export const faint = `(() => {
const paint = document.createElement('canvas').getContext('2d', { willReadFrequently: true });
/** Any CSS colour as numbers: the browser converts it. */
const rgb = (color) => {
  paint.clearRect(0, 0, 1, 1);
  paint.fillStyle = color;
  paint.fillRect(0, 0, 1, 1);
  return [...paint.getImageData(0, 0, 1, 1).data];
};
return [...document.querySelectorAll('header *, main *')].flatMap((each) => {
  const texts = [...each.childNodes].filter((child) => child.nodeType === 3);
  const own = texts.map((child) => child.data);
  const isDrawn = each instanceof SVGElement;
  const isHidden = each.disabled || each.matches('title');
  if (own.join('').trim() === '' || isHidden) return [];
  const style = getComputedStyle(each);
  const light = (text) => {
    const [r, g, b] = rgb(text).map((part) => part / 255)
      .map((part) => (part <= 0.03928 ? part / 12.92 : ((part + 0.055) / 1.055) ** 2.4));
    return 0.2126 * r + 0.7152 * g + 0.0722 * b;
  };
  const drawing = isDrawn ? each.closest('.message, .node, .pill') : null;
  const shape = drawing?.querySelector('path, rect, .body');
  let behind = shape ? getComputedStyle(shape).fill : null;
  for (let at = each; behind === null; at = at.parentElement) {
    const color = at === null ? 'rgb(255, 255, 255)' : getComputedStyle(at).backgroundColor;
    if (rgb(color)[3] !== 0) behind = color;
  }
  const [a, b] = [light(isDrawn ? style.fill : style.color), light(behind)];
  const contrast = (Math.max(a, b) + 0.05) / (Math.min(a, b) + 0.05);
  return contrast < 4.5 ? [own.join('').trim() + ': ' + contrast.toFixed(2)] : [];
});
})()`;
