/**
 * Loaded into a node with `--import`. Switches its recording on and off by the clock, so that all
 * nodes switch together. The recording is useless afterwards.
 */
import { Recorder } from '../../adapters/trace/recorder.js';
import { Node } from '../../lib/node.js';
import { isEnabledPeriod, periodAt } from './periods.js';

const sample = new Recorder({ write: () => undefined }).create({ id: 'a' });
const recorded = Object.getPrototypeOf(sample) as Node;
const plain = Node.prototype as Node;
const original = Object.create(null, Object.getOwnPropertyDescriptors(recorded)) as Node;

let isOn = false;

recorded.handle = function (input) {
  (isOn ? original : plain).handle.call(this, input);
};

recorded.take = function () {
  const actions = (isOn ? original : plain).take.call(this);
  const wasOn = isOn;
  isOn = isEnabledPeriod(periodAt(Date.now()));
  // Packing and writing belong to the period that has just ended.
  if (wasOn && !isOn) (Reflect.get(this, 'recorder') as Recorder).flush();
  return actions;
};
