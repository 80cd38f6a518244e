/** A run as the text of a vitest test, which passes as pasted. */
import type { Mark } from '../../node/views/internal.js';
import type { Run } from './run/history.js';
import type { Operation, Plan } from './run/plan.js';

const columns = 64;

/** Marks of the diagram, the most important last: it stays if several fall on one column. */
const letters: readonly (readonly [mark: Mark, letter: string, meaning: string])[] = [
  ['follower', 'F', 'follows'],
  ['candidate', 'C', 'candidate'],
  ['replaced', 'x', 'deletes an entry'],
  ['committed', 'c', 'committed'],
  ['leader', 'L', 'leads'],
  ['violation', '!', 'violation'],
];

export function testOf(run: Run, title: string, link: string): string {
  const { seed, nodes, until, broken, steps } = run.plan;
  const names = [...new Set(['lab', ...steps.map(({ type }) => type)])].sort();
  const rules = broken.length === 0 ? '' : `, broken: ${list(broken)}`;
  const options = `{ seed: ${seed}, nodes: ${nodes}, until: ${until}${rules} }`;
  return [
    "import { expect, it } from 'vitest';",
    `import { ${names.join(', ')} } from 'rxraft/testing';`,
    '',
    ...marbles(run).map(comment),
    `// npx rxraft lab '${link}'`,
    `it(${quoted(title)}, () => {`,
    `  const run = lab(${options}, {`,
    ...operations(run.plan),
    '  });',
    `  expect(run.confirmed).toEqual(${list(run.confirmed)});`,
    `  expect(run.violations).toEqual(${list(run.violations)});`,
    '});',
    '',
  ].join('\n');
}

/** The ids of recorded nodes can have line breaks. */
const comment = (line: string): string => `// ${line.replace(/[\r\n\u2028\u2029]/g, ' ')}`;

/** The test of an incident: it fails while the nodes of this program do the same harm. */
export function testOfIncident(run: Run, title: string, incident: string): string {
  const lines = incident.match(/.{1,100}/g) ?? [];
  return [
    "import { expect, it } from 'vitest';",
    "import { rerun } from 'rxraft/testing';",
    '',
    ...marbles(run).map(comment),
    `it(${quoted(title)}, async () => {`,
    '  const run = await rerun(`',
    ...lines,
    '`);',
    '  expect(run.violations).toEqual([]);',
    '});',
    '',
  ].join('\n');
}

function operations({ steps }: Plan): string[] {
  const times = [...new Set(steps.map(({ at }) => at))];
  return times.map((time) => {
    const calls = steps.filter(({ at }) => at === time).map(call);
    return `    ${time}: ${calls.length === 1 ? calls.join('') : `[${calls.join(', ')}]`},`;
  });
}

function call({ type, on, key = '', value }: Operation): string {
  const parts = [on, key].filter((text) => text !== '').map(quoted);
  if (type === 'write' || type === 'slowDisk') {
    parts.push(/^(0|[1-9]\d{0,8})$/.test(value) ? value : quoted(value));
  }
  return `${type}(${parts.join(', ')})`;
}

function quoted(text: string): string {
  return `'${JSON.stringify(text).slice(1, -1).replace(/\\"/g, '"').replace(/'/g, "\\'")}'`;
}

function list(texts: readonly string[]): string {
  return `[${texts.map(quoted).join(', ')}]`;
}

/** A line for each node. Time runs to the right. */
export function marbles({ nodes, events, plan }: Run): string[] {
  const used = new Set<string>();
  const lines = nodes.map((id) => {
    const line = new Array<string>(columns).fill('-');
    for (const [mark, letter, meaning] of letters) {
      for (const event of events) {
        if (event.node !== id || event.mark !== mark) continue;
        line[Math.min(columns - 1, Math.floor((event.at / plan.until) * columns))] = letter;
        used.add(`${letter} ${meaning}`);
      }
    }
    return `${id}  ${line.join('')}`;
  });
  return [...lines, [...used].join(', ')];
}
