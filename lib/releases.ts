/** The releases that a program is written for. Imports from paths of the first one add `first`. */
export interface Releases {
  readonly current: true;
}

/** Fields that programs of the first release may leave out. */
export type Added<Fields> = 'first' extends keyof Releases ? Partial<Fields> : Fields;
