/** Checks the history of a chaos run with our checker and, if Go is installed, with porcupine. */
import { errorMessage } from '../../../adapters/errors.js';
import {
  checkHistory,
  describeFailure,
} from '../../../adapters/tools/testing/linearizability/checker.js';
import type { Operation } from '../../../adapters/tools/testing/linearizability/history.js';
import { hasGo, judge } from '../../tools/linearizability/porcupine/judge.js';
import { toCheckable } from './history-file.js';

/** Our checker gets the operations, and porcupine the file that lists them. */
interface History {
  readonly operations: readonly Operation[];
  readonly path: string;
}

interface Findings {
  readonly violations: readonly string[];
  /** One line that says what porcupine has judged. */
  readonly summary: string;
}

export async function checkLinearizability(
  history: History,
  timeoutPerKeyMs?: number,
): Promise<Findings> {
  const { failures } = checkHistory(history.operations.map(toCheckable));
  const { violations, summary } = await askPorcupine(history, timeoutPerKeyMs);
  return {
    violations: [...failures.map(describeFailure), ...violations],
    summary: `porcupine: ${summary}`,
  };
}

async function askPorcupine(history: History, timeoutPerKeyMs?: number): Promise<Findings> {
  const { length } = history.operations;
  if (length === 0) return { violations: [], summary: 'no operations on keys to judge' };
  if (!hasGo()) return { violations: [], summary: 'left out, because Go is missing' };
  const begin = performance.now();
  try {
    const [verdict] = await judge([history.path], timeoutPerKeyMs);
    if (verdict?.operations !== length) {
      throw new Error(`it read ${verdict?.operations} of ${length} operations`);
    }
    const violations = [
      ...verdict.illegal.map((key) => `porcupine: "${key}" is not linearizable`),
      ...verdict.undecided.map((key) => `porcupine: "${key}" is undecided`),
    ];
    const ms = Math.round(performance.now() - begin);
    const result = violations.length === 0 ? 'linearizable' : 'not passed';
    return { violations, summary: `${length} operations judged in ${ms} ms, ${result}` };
  } catch (error) {
    return { violations: [`porcupine: ${errorMessage(error)}`], summary: 'no verdict' };
  }
}
