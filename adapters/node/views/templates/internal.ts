/** The views that the page of the lab draws. */
export { keyedList } from './keyed-list.js';
export { logsView } from './logs.js';
export { type RingControls, ringView } from './ring.js';
export { storyView } from './story.js';
export { diagramView, kindIcon, logo, type Scale, timeView } from './time.js';
