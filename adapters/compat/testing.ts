/** The suite for state machines, as `rxraft/testing` had it in the first release. */
import type { StateMachineUnderTest } from '../testing/state-machine-acceptance.js';
import { stateMachineAcceptance } from '../testing/state-machine-acceptance.js';

/** @deprecated Use `StateMachineUnderTest`. */
export interface MachineUnderTest<Block, Data> extends Omit<
  StateMachineUnderTest<Block, Data>,
  'batch'
> {
  block(numbers: readonly number[]): Block;
}

/** @deprecated Use `stateMachineAcceptance`. */
export function machineAcceptance<Block, Data>(
  test: (name: string, body: () => void | Promise<void>) => void,
  setup: () => MachineUnderTest<Block, Data>,
): void {
  stateMachineAcceptance(test, () => {
    const machine = setup();
    return Object.assign(machine, { batch: machine.block.bind(machine) });
  });
}
