/** Reads amounts as accountants write them, such as -$5.00, (5.00) or 1,50 €. */

export interface Amount {
  readonly number: string;
  /** As it is written: a sign such as € or US$, or a code of ISO 4217. */
  readonly currency: string;
}

const unit = String.raw`(?<currency>[A-Z]{0,3}\p{Sc}|[A-Z]{3})`;
const digits = String.raw`(?<digits>[+−-]?[.,]?\d(?:[\d.,'’\s]*\d)?)`;
const before = new RegExp(String.raw`^(?<sign>[+−-]?)${unit}\s*${digits}$`, 'u');
const after = new RegExp(String.raw`^${digits}\s*${unit}$`, 'u');
const codes = new Set(Intl.supportedValuesOf('currency'));

/** Undefined: the text has no currency, or no number beside it. */
export function splitAmount(text: string): Amount | undefined {
  // The accounting format writes zero as a dash, and 5,- has no cents.
  const plain = text
    .replace(/^([^\d-]*)-([^\d-]*)$/, (_, start: string, end: string) => `${start}0${end}`)
    .replace(/(\d)[.,]-(?!\d)/, '$1');
  const { sign = '', digits, currency } = (before.exec(plain) ?? after.exec(plain))?.groups ?? {};
  if (currency === undefined || !(codes.has(currency) || /\p{Sc}/u.test(currency))) return;
  return { number: `${sign}${digits}`, currency };
}

/** Writes (5.25) and 5.25- as -5.25. Without a fraction, a minus at the end may mean "no cents". */
export function withLeadingMinus(text: string): string {
  return text
    .replace(/^([^\d(]*)\(([^()]+)\)(\D*)$/, '-$1$2$3')
    .replace(/^(.*\d[.,]\d+)-(\D*)$/, '-$1$2');
}
