import type { Position } from './requests.js';

export const limits: { readonly commands: number; readonly bytes: number };
export function mayBeRemoved(before: Position, now: Position): boolean;
export function isPastLimits(before: Position, now: Position): boolean;
