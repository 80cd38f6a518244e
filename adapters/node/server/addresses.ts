/** Connects an address book with its node. */
import { uniqueNodes } from '../../../lib/index.js';
import type { AddressBookOptions } from '../replica/duties/address-book.js';
import { AddressBook } from '../replica/duties/address-book.js';
import type { ReplicaNode } from '../replica/replica-node.js';

/** `node` is a function, because the node takes the address book as an extension. */
export function addressBookOf(
  node: () => ReplicaNode,
  options: Pick<AddressBookOptions, 'id' | 'nodes' | 'contacts' | 'askStatus' | 'onUnreachable'>,
): AddressBook {
  return new AddressBook({
    ...options,
    cluster: () => node().options.identity?.().cluster ?? '',
    applied: () => node().inspect(({ replicated }) => replicated.addresses),
    appliedIndex: () => node().appliedIndex,
    ledMembers: () => {
      const { leader$, current } = node().tracker;
      return leader$.value === options.id ? uniqueNodes(current.config) : [];
    },
    logAddress: async (item) => node().inspect((_, running) => running?.log.dispatch(item)),
  });
}
