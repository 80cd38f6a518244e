/** Finds the moment of a local time in a zone such as Europe/Berlin. */
import { DateTime, IANAZone } from 'luxon';

/** An abbreviation is not enough: IST is used in India, Ireland and Israel. */
export function isNamedZone(zone: string): boolean {
  return zone.includes('/') && IANAZone.create(zone).isValid;
}

/**
 * `local` has the local time as its UTC. Returns a date, or why the time is not one moment.
 * `isDay`: it is the first moment of the day, also if the clocks skip or repeat midnight.
 */
export function dateInZone(local: Date, zone: string, isDay: boolean): Date | string {
  const utc = DateTime.fromJSDate(local, { zone: 'utc' });
  const zoned = utc.setZone(zone, { keepLocalTime: true });
  const moments = zoned.getPossibleOffsets();
  if (isDay) return new Date(Math.min(...moments.map(Number)));
  if (!zoned.setZone('utc', { keepLocalTime: true }).equals(utc)) {
    return `does not exist in ${zone}, where the clocks skip it: correct it, or add its offset`;
  }
  if (moments.length === 1) return zoned.toJSDate();
  const offsets = moments.map((each) => each.toFormat('ZZ')).join(' or ');
  return `exists twice in ${zone}: add its offset, ${offsets}`;
}
