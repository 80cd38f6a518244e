/** Recognizes the texts with which a spreadsheet labels a row of sums. */

const compounds =
  'sub-?tota(l[se]?|al)|grand total|sous-total|(gesamt|zwischen|end)summe|(gesamt|teil)ergebnis';
const words =
  `${compounds}|tota(l[se]?|al)|sum(s|me|ma)?|somme|(ins)?gesamt|ergebnis|` +
  'average|durchschnitt|mittelwert|moyenne|итого|合計|合计';
const qualifiers = 'amount|sum|due|net(to)?|gross|brutto|general|(in )?(eur|usd|gbp|chf)';
const compound = new RegExp(`^\\s*(${compounds})`, 'iu');
const whole = new RegExp(`^\\s*(${words})(\\s+(${qualifiers}))*(\\s*[(\\[].*|\\P{L}*)$`, 'iu');
const part = new RegExp(`^\\s*(${words})[\\s:(\\[]|(^|\\s)(${words})(\\s*[(\\[].*|\\P{L}*)$`, 'iu');
const maxLength = 60;

/** It begins or ends with such a word, as "Fruit total" does, but also "Dim sum". */
export function mayBeLabel(text: string): boolean {
  return text.length <= maxLength && part.test(text);
}

/** It says nothing else, as in "Total", "Sum 2030:" or "Total amount (EUR)". */
export function isLabel(text: string): boolean {
  return text.length <= maxLength && whole.test(text);
}

/** Unlike "Total" or "Somme", "Subtotal" is not the name of a company or a place. */
export function isCompoundLabel(text: string): boolean {
  return isLabel(text) && compound.test(text);
}
