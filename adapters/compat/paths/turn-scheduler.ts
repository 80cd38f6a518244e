/** `rxraft/adapters/turn-scheduler` of the first release. */
export {
  /** @deprecated Import it from `rxraft/clock`. */
  turnScheduler,
} from '../../clock/index.js';
