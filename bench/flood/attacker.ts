/**
 * Runs one flood against nodes on this machine.
 *
 *     node attacker.js <certificates of another authority> <number of the flood> <seconds> <port> …
 */
import { takeUntil, timer } from 'rxjs';
import { attack, floods } from './floods.js';

const [wrongCerts = '', ...numbers] = process.argv.slice(2);
const [number = 0, seconds = 0, ...ports] = numbers.map(Number);
const flood = floods[number];
if (flood === undefined) throw new RangeError(`there is no flood ${number}`);

// An address for each flood: otherwise the idle sockets would use up the handshakes of all.
attack(flood, { from: `127.0.0.${2 + number}`, ports, wrongCerts })
  .pipe(takeUntil(timer(seconds * 1000)))
  .subscribe();
