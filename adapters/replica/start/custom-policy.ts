/** The option `startRules`. It is apart from the node, so that the bundle of a room lacks it. */
import type { NodeId } from '../../../lib/position.js';
import { warnOfPromise } from '../../clock/diagram-promises.js';
import { isPromise } from '../../codec/realms.js';
import type { StartPolicy } from '../custom-node.js';
import type { Devices, OpenDevices } from '../options.js';
import { withStartRules } from './custom-start.js';
import { guardEmptyVoters } from './empty-voters.js';

export function startPolicyOf(
  rules?: boolean | { readonly contacts: readonly NodeId[] },
): StartPolicy | undefined {
  if (rules === undefined) return distrustEmptyVoters;
  if (!rules) return undefined;
  return (node, openDevices) => {
    const ruled = withStartRules(node, openDevices, rules === true ? [] : rules.contacts);
    const open: OpenDevices = () => {
      const opening = ruled.open();
      warnOfPromise(opening, 'the option startRules', 'leave it out');
      return opening;
    };
    return { ...ruled, open };
  };
}

const distrustEmptyVoters: StartPolicy = (node, openDevices) => {
  const { id, machine } = node.options;
  const guarded = (devices: Devices): Devices => ({
    ...devices,
    network: guardEmptyVoters(devices.network, {
      id,
      knownPeers: devices.store.knownPeers,
      config: () => node.tracker.current.config,
      warn: (text) => machine.warn(text),
    }),
  });
  const open: OpenDevices = () => {
    const opening = openDevices();
    return isPromise(opening) ? opening.then((each) => each && guarded(each)) : guarded(opening);
  };
  return { open, requests: node };
};
