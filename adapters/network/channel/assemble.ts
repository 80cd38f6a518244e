/** Joins the parts of the network over channels. A room calls this, and reports faults itself. */
import { messageCodec } from '../../codec/messages.js';
import type { Reports } from '../lasting-faults.js';
import type { Network } from '../network.js';
import { networkOperator, withoutClusterId } from '../network.js';
import { listen } from './incoming.js';
import type { ChannelSettings } from './options.js';
import { PacedSender } from './pacing.js';
import { transferSnapshot } from './snapshot.js';
import { ChannelStreams } from './streams.js';
import { TwinCheck } from './twins.js';

export function networkOnChannels<C, S>(
  settings: ChannelSettings<C, S>,
  { onEvent, onUnsendable }: Reports,
  transfer: typeof transferSnapshot<C, S> = transferSnapshot,
): Network<C, S> {
  const { commands, maxFrameBytes } = settings;
  const codec = withoutClusterId(messageCodec(commands));
  const streams = new ChannelStreams();
  const network = networkOperator<C, S>({ codec, maxFrameBytes, onEvent }, (report) => {
    const sender = new PacedSender(settings, report, codec);
    const twins = new TwinCheck(sender, settings);
    const detach = streams.attach(sender);
    return {
      send: (to, bytes, message) => {
        sender.onMessage(message);
        twins.onSent(message);
        sender.sendMessage(to, bytes, message);
      },
      transfer: (install) => transfer(install, sender, settings, report, onUnsendable),
      input$: listen(sender, streams, twins, settings, report),
      close: () => {
        detach();
        sender.close();
      },
    };
  });
  return Object.assign(network, { streams });
}
