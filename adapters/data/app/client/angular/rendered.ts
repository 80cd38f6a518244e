/** The values that the server has rendered. Angular carries them to the page within the HTML. */
import type { InjectionToken } from '@angular/core';
import { inject, makeStateKey, TransferState } from '@angular/core';
import { parseJson, writeJson } from '../../wire/json.js';
import type { PageRequest } from '../../wire/page.js';
import { keyOf } from '../overlay.js';

export class Rendered {
  /** As JSON, so that each subscriber gets a copy. */
  private readonly texts: Map<string, string>;

  /** Needs an injection context. */
  constructor(token: InjectionToken<unknown>) {
    const state = inject(TransferState);
    const key = makeStateKey<[string, string][]>(`rxraft ${token.toString()}`);
    this.texts = new Map(state.get(key, []));
    // A later client of the page may have another user.
    state.remove(key);
    state.onSerialize(key, () => [...this.texts]);
  }

  get(key: string): { value: unknown } | undefined {
    const text = this.texts.get(key);
    return text === undefined ? text : (parseJson(text) as { value: unknown });
  }

  set(key: string, value: unknown): void {
    this.texts.set(key, writeJson({ value }));
  }

  delete(key: string): void {
    this.texts.delete(key);
  }

  /** After a command, queries must show its effect. */
  clearAfter(event: Promise<unknown>): Promise<unknown> {
    return event.finally(() => this.texts.clear());
  }
}

export function callKey(
  kind: 'query' | 'list',
  name: string,
  input: unknown,
  page?: PageRequest,
): string {
  return keyOf({ name, input: [kind, { input, page }] });
}
