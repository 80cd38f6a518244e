/** Builds the dashboard as three files, which `../files.ts` serves. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { defineConfig } from 'vite';

/** Fills in `../embedded.ts`, after the compiler has written it. */
const embed = {
  name: 'embed',
  writeBundle({ dir }, bundle) {
    const texts = Object.entries(bundle).map(([name, file]) => [name, file.code ?? file.source]);
    const json = JSON.stringify(Object.fromEntries(texts));
    writeFileSync(join(dir, '../embedded.js'), `export const embeddedFiles = ${json};\n`);
  },
};

export default defineConfig({
  root: import.meta.dirname,
  base: './',
  plugins: [embed],
  build: {
    outDir: '../../../../../dist/adapters/node/server/dashboard/page',
    emptyOutDir: true,
    target: 'es2024',
    modulePreload: false,
    rolldownOptions: {
      output: {
        entryFileNames: 'page.js',
        assetFileNames: 'page.[ext]',
      },
    },
  },
});
