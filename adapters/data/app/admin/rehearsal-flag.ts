/**
 * `rxraft rehearse` sets this variable of the environment before it loads the module of an app, and
 * `startApp` then refuses to start. That module may import another copy of rxraft.
 */
export const rehearsalVariable = 'RXRAFT_REHEARSAL';
