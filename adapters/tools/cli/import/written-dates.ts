/** Rewrites the dates of spreadsheets, such as 25.11.2030 or Nov 25, 2030 8:30 PM, in ISO 8601. */
import { DateTime, Info } from 'luxon';

type Parse = (text: string) => DateTime;

/** A day, a time without its fraction, and what follows. */
const parts = /^(.+?)(?:[ ,T]+(\d\d?:\d\d(?::\d\d)?)(\.\d+)? ?([ap]m)?(.*))?$/i;
const lacksCentury = /^(([a-z]+ )?(\d\d? (\d\d?|[a-z]+)|[a-z]+ \d\d?) \d\d|\d\d \d\d? \d)$/i;
const maxLength = 80;
const options = { locale: 'en-US', zone: 'utc' };

const dayFirst = parserOf('d M yyyy');
const monthFirst = parserOf('M d yyyy');
const yearFirst = [parserOf('yyyy M d'), parserOf('yyyy MMM d')];
const namedMonths = ['', 'EEE ', 'EEEE '].flatMap((weekday) =>
  ['d MMM', 'MMM d'].map((day) => parserOf(`${weekday}${day} yyyy`)),
);
const twelveHours = parserOf('h a');

/** No name means two months in these. Slavic names do: listopad is October or November. */
const locales = ['en', 'en-GB', 'de', 'de-AT', 'fr', 'es', 'it', 'pt', 'nl', 'sv', 'da', 'nb'];
let englishMonths: ReadonlyMap<string, string | undefined> | undefined;

/** Turns März into Mar. Any other word stays as it is. */
function translateMonth(word: string): string {
  englishMonths ??= new Map(
    locales
      .flatMap((locale) => [
        Info.months('long', { locale }),
        Info.monthsFormat('short', { locale }),
      ])
      .flatMap((names) => [...names.entries()])
      .map(([at, name]) => [
        name.toLowerCase().replace('.', ''),
        Info.months('short', options)[at],
      ]),
  );
  return englishMonths.get(word.toLowerCase()) ?? word;
}

function parserOf(format: string): Parse {
  const parser = DateTime.buildFormatParser(format, options);
  return (text) => DateTime.fromFormatParser(text, parser, options);
}

/**
 * The ISO texts if the day comes before the month, and if it comes after. Undefined: no date.
 * `addCentury` gets a day without a year of four digits, such as "31 Jan 26" or "26 01 31".
 */
export function readingsOf(
  text: string,
  addCentury: (day: string) => string,
): [string | undefined, string | undefined] {
  const spaced = text.length > maxLength ? '' : text.replace(/\s+/g, ' ');
  const [, written = '', clock, fraction = '', half, zone] = parts.exec(spaced) ?? [];
  const words = written
    .replace(/[ ,./-]+(de )?/g, ' ')
    .replace(/\p{L}+/gu, translateMonth)
    .trim();
  const day = lacksCentury.test(words) ? addCentury(words) : words;
  const time = clock === undefined ? '' : `T${clockOf(clock, half)}${fraction}${zone}`;
  const isoOf = (parse: Parse): string | undefined => parse(day).toISODate()?.concat(time);
  if (/^\d\d? \d/.test(day)) return [isoOf(dayFirst), isoOf(monthFirst)];
  const parse = (/^\d{4}/.test(day) ? yearFirst : namedMonths).find((each) => each(day).isValid);
  const iso = parse && isoOf(parse);
  return [iso, iso];
}

function clockOf(clock: string, half: string | undefined): string {
  return clock.replace(/^\d+/, (hour) =>
    (half === undefined ? hour : `${twelveHours(`${hour} ${half}`).hour}`).padStart(2, '0'),
  );
}
