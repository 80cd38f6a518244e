/** `rxraft/adapters/channel-network` of the first release. */
export {
  /** @deprecated Import it from `rxraft/network/channel`. */
  broadcastChannel,
  /** @deprecated Import it from `rxraft/network/channel`. */
  type Channel,
  /** @deprecated Import it from `rxraft/network/channel`. */
  channelNetwork,
  /** @deprecated Import it from `rxraft/network/channel`. */
  type ChannelNetworkOptions,
  /** @deprecated Import it from `rxraft/network/channel`. */
  EntryTooLarge,
  /** @deprecated Import it from `rxraft/network/channel`. */
  initialVotersOf,
  /** @deprecated Import it from `rxraft/network/channel`. */
  type NetworkEvent,
  /** @deprecated Import it from `rxraft/network/channel`. */
  type PeerChannel,
  /** @deprecated Import it from `rxraft/network/channel`. */
  portsTo,
  /** @deprecated Import it from `rxraft/network/channel`. */
  type UnsentReason,
} from '../../network/channel/channel-network.js';
