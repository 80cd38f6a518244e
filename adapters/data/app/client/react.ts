/** Hooks for the commands and queries of `connect`. */
export { AppError, Refused } from '../wire/errors.js';
export { skip } from './hooks/subscription.js';
export type { QueryState, Skippable } from './hooks/subscription.js';
export { useCommand } from './hooks/use-command.js';
export type { CommandState } from './hooks/use-command.js';
export { useLastValue } from './hooks/use-last-value.js';
export { usePagedQuery } from './hooks/use-paged-query.js';
export type { PagedQueryOptions, PagedQueryState } from './hooks/use-paged-query.js';
export { usePreloadedQuery } from './hooks/use-preloaded-query.js';
export { useQuery } from './hooks/use-query.js';
export { useRecovery } from './hooks/use-recovery.js';
export { useSuspenseQuery } from './hooks/use-suspense-query.js';
