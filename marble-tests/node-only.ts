/** The import paths that use files, processes or servers. All others are also for browsers. */
export const nodeOnly: readonly string[] = [
  './storage/disk',
  './replica',
  './relay',
  './key-value/node',
  './app/node',
  './better-auth',
  './certificates',
  './trace/file',
  './network/websocket',
];
