/**
 * The texts of the page's files, by name. The build of the page fills in the compiled module, so
 * that a bundled server contains its dashboard: see `page/vite.config.js`.
 */
export const embeddedFiles: Readonly<Record<string, string>> = {};
