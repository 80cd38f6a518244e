/** Takes a run away, as a link, a test or a picture, and brings one in, from recordings. */
import { html, render } from 'lit/html.js';
import { RecordedFiles } from '../excerpt.js';
import { testOf, testOfIncident } from '../as-test.js';
import { incidentAround } from '../incident.js';
import { scenes } from '../scenes.js';
import type { Sharing } from './header.js';
import type { Model } from './model.js';
import type { Search } from './rules.js';

/** The newest part of each file: a page can't keep all of a large one. */
const longestFile = 16 * 2 ** 20;

export function sharing(model: Model, search: Search): Sharing {
  const notify = (text: string): void => model.tell(text);
  return {
    copyLink: async () => {
      const link = model.run.recordedAt === null ? model.link : `#${await incidentAround(model)}`;
      if (link.length > maxLinkLength) {
        return notify('Too much has happened here for a link. "Copy as test" has no limit.');
      }
      const { href } = new URL(link, location.href);
      navigator.clipboard.writeText(href).then(
        () =>
          notify(`The link to this run is copied.${link.length > warnLinkLength ? mayBeCut : ''}`),
        () => showText('The link to this run', href),
      );
    },
    copyTest: async () => {
      const text = await testFor(model);
      navigator.clipboard.writeText(text).then(
        () => showText('This run as a test: copied', text),
        () => showText('This run as a test', text),
      );
    },
    copyPicture: () => {
      const picture = pictureOf(document.querySelector<SVGSVGElement>('.diagram'));
      const copied = navigator.clipboard.write([new ClipboardItem({ 'image/png': picture })]);
      copied.then(
        () => notify('The picture is copied.'),
        async () => save(await picture),
      );
    },
    openRecordings: (files) => {
      notify('Reading the recordings …');
      const texts = files.map((file) => file.slice(-longestFile).text());
      Promise.all(texts)
        .then((all) => {
          model.openFiles(new RecordedFiles(all));
          search.stop();
        })
        .catch((error: unknown) => notify((error as Error).message));
    },
  };
}

/** Browsers limit the length of an address. */
const maxLinkLength = 1_000_000;
const warnLinkLength = 30_000;
const mayBeCut = ' It is long: chats and mail may cut it.';

async function testFor(model: Model): Promise<string> {
  const { run } = model;
  if (run.recordedAt !== null) {
    const title = `The incident of ${new Date(run.recordedAt).toISOString().slice(0, 19)}`;
    return testOfIncident(run, title, await incidentAround(model));
  }
  const title = scenes[model.scene - 1]?.title ?? 'A run of the lab';
  return testOf(run, title, model.link);
}

/** Shows a text to copy by hand, or to read. */
function showText(title: string, text: string): void {
  const dialog = document.createElement('dialog');
  const content = html`<form method="dialog">
      <h2>${title}</h2>
      <button class="strong">Close</button>
    </form>
    <pre tabindex="0">${text}</pre>`;
  render(content, dialog);
  dialog.addEventListener('close', () => dialog.remove());
  document.body.append(dialog);
  dialog.showModal();
}

/** Draws the diagram, with the styles of the page, at twice its size. */
async function pictureOf(source: SVGSVGElement | null): Promise<Blob> {
  if (source === null) throw new Error('there is no diagram');
  const { width, height } = source.getBoundingClientRect();
  const copy = source.cloneNode(true) as SVGSVGElement;
  const styles = [...document.styleSheets].flatMap(({ cssRules }) => [...cssRules]);
  const style = document.createElementNS('http://www.w3.org/2000/svg', 'style');
  style.textContent = styles.map(({ cssText }) => cssText).join('\n');
  copy.prepend(style);
  copy.setAttribute('xmlns', 'http://www.w3.org/2000/svg');
  const isDark = matchMedia('(prefers-color-scheme: dark)').matches;
  copy.style.colorScheme = isDark ? 'dark' : 'light';
  const image = new Image();
  const text = new XMLSerializer().serializeToString(copy);
  image.src = `data:image/svg+xml;charset=utf-8,${encodeURIComponent(text)}`;
  await image.decode();
  const canvas = document.createElement('canvas');
  [canvas.width, canvas.height] = [2 * width, 2 * height];
  const context = canvas.getContext('2d');
  if (context === null) throw new Error('this browser draws no pictures');
  const { backgroundColor } = getComputedStyle(source.closest('section') ?? document.body);
  context.fillStyle = backgroundColor;
  context.fillRect(0, 0, canvas.width, canvas.height);
  context.drawImage(image, 0, 0, canvas.width, canvas.height);
  return new Promise((resolve, reject) => {
    canvas.toBlob((blob) => (blob === null ? reject(new Error('no picture')) : resolve(blob)));
  });
}

function save(picture: Blob): void {
  const link = document.createElement('a');
  link.href = URL.createObjectURL(picture);
  link.download = 'rxraft-lab.png';
  link.click();
  URL.revokeObjectURL(link.href);
}
