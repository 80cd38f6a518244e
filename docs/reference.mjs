/**
 * `npm run reference`: writes a page for each import path into `docs/reference/api`, from the doc
 * comments, and `llms.txt` in the form of https://llmstxt.org.
 */
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { posix } from 'node:path';
import { Application, ReflectionKind } from 'typedoc';

const read = (file) => readFileSync(file, 'utf8');
const manifest = JSON.parse(read('package.json'));

const imports = Object.entries(manifest.exports)
  .filter(([, { types }]) => types !== undefined)
  .map(([path, { types }]) => ({
    name: manifest.name + path.slice(1),
    source: types.replace(/^\.\/dist\/(.*)\.d\.ts$/, '$1.ts'),
  }));

const typedoc = await Application.bootstrapWithPlugins({
  plugin: ['typedoc-plugin-markdown'],
  logLevel: 'Warn',
  entryPoints: imports.map(({ source }) => source),
  tsconfig: 'tsconfig.build.json',
  out: 'docs/reference/api',
  readme: 'none',
  router: 'module',
  flattenOutputFiles: true,
  // `npm run types` checks the types.
  skipErrorChecking: true,
  disableSources: true,
  excludeProtected: true,
  excludeExternals: true,
  hidePageHeader: true,
  hideBreadcrumbs: true,
  useHTMLAnchors: true,
  useCodeBlocks: true,
  expandObjects: true,
  expandParameters: true,
  parametersFormat: 'table',
  interfacePropertiesFormat: 'table',
  classPropertiesFormat: 'table',
  typeAliasPropertiesFormat: 'table',
  typeDeclarationFormat: 'table',
  propertyMembersFormat: 'table',
  tableColumnSettings: {
    hideDefaults: true,
    hideInherited: true,
    hideModifiers: true,
    hideOverrides: true,
  },
  groupOrder: ['Functions', 'Variables', 'Classes', '*'],
  validation: { notExported: false, invalidLink: true },
});
const project = await typedoc.convert();
if (!project) process.exit(1);
const modules = project.children.toSorted((a, b) => a.id - b.id);
imports.forEach(({ name }, at) => (modules[at].name = name));
typedoc.validate(project);
await typedoc.generateOutputs(project);
if (typedoc.logger.hasErrors()) process.exit(1);

/** The first paragraph of prose, on one line and without links. */
function openingOf(page) {
  const paragraphs = page.split(/\n{2,}/);
  const prose = paragraphs.find((text) => /^(\w|`|\[|\*\*)/.test(text)) ?? '';
  return prose
    .replace(/\[([^\]]*)\]\([^)]*\)|\*\*/g, '$1')
    .replace(/\s+/g, ' ')
    .trim();
}

function pageLine(file) {
  const page = read(file).replace(/^```[^]*?^```/gm, '');
  const [title, ...sections] = page.match(/(?<=^##? ).*/gm);
  const [sentence] = openingOf(page.split(/^## /m)[0])
    .replace(/:$/, '.')
    .split(/(?<=\.) /);
  const notes = `${sentence} ${sections.length > 0 ? `Sections: ${sections.join('; ')}` : ''}`;
  return `- [${title}](${file}): ${notes.trim()}`;
}

function importLine({ name, children }) {
  const values = children.filter((child) =>
    (child.tryGetTargetReflectionDeep?.() ?? child).kindOf(
      ReflectionKind.SomeValue | ReflectionKind.Class,
    ),
  );
  const names = values.map((child) => child.name);
  return `- [${name}](docs/reference/api/${name.replaceAll('/', '.')}.md): ${names.sort().join(', ')}`;
}

/** A broken link fails the tests of the documents, but not an installation. */
const pagesIn = (text) =>
  [...new Set(text.match(/(?<=\]\()[\w./-]+\.md/g))]
    .map((link) => posix.join('docs', link))
    .filter(existsSync);
const readme = read('README.md');
const groups = read('docs/README.md')
  .split(/^## /m)
  .slice(1)
  .map((section) => [section.split('\n')[0], pagesIn(section).map(pageLine)]);
const sections = [...groups, ['API reference', modules.map(importLine)]];
const parts = [
  `# ${manifest.name}`,
  `> ${openingOf(readme)}`,
  `This is version ${manifest.version}. The [README](README.md) shows how to install it.`,
  ...sections.map(([title, lines]) => `## ${title}\n\n${lines.join('\n')}`),
];
writeFileSync('llms.txt', `${parts.join('\n\n')}\n`);
