/**
 * Both releases import `Adapters` and `Message` from `rxraft`, with different required fields. A
 * program that includes this file gets those of the first release.
 */
import type {} from '../../lib/releases.js';

declare module '../../lib/releases.js' {
  interface Releases {
    readonly first: true;
  }
}
