/** Builds the lab as one file, which works from a disk, offline, and on any static host. */
import { defineConfig } from 'vite';
import { viteSingleFile } from 'vite-plugin-singlefile';

export default defineConfig({
  root: import.meta.dirname,
  base: './',
  plugins: [viteSingleFile()],
  build: {
    // The manual names this path.
    outDir: '../../../../dist/adapters/lab/page',
    emptyOutDir: true,
    target: 'es2024',
  },
});
