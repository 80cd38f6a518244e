/** Providers for the client of an app, and an operator for nodes in a page with zone.js. */
export { AppError, Refused } from '../wire/errors.js';
export { provideClient } from './angular/page.js';
export { provideServerClient } from './angular/server.js';
export type { ServerClientOptions } from './angular/server.js';
export { outsideZone } from './angular/zone.js';
