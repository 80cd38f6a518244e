/** Recognizes the texts with which a spreadsheet labels a row of sums, or a charge. */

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

const charges =
  'tax(es)?|vat|[ghp]st|mwst|ust|(mehrwert|umsatz)?steuer|tva|iva|btw|moms|' +
  'shipping|delivery|freight|postage|(versand|liefer|fracht)(kosten)?|porto|livraison|envío|' +
  'discount|rabatt|skonto|nachlass|remise|descuento|sconto|korting|' +
  'net|gross|(netto|brutto)(betrag|summe)?|(rechnungs|end|gesamt|zahl)betrag|(amount|balance) due';
const fillers = `${qualifiers}|total|sales|handling|costs?|and|plus|less|[ie][nx][ck]l|zzgl|abzgl`;
const charge = new RegExp(
  `^\\P{L}*((${fillers})\\P{L}+)*(${charges})(\\P{L}+(${fillers}|${charges}))*\\P{L}*$`,
  'iu',
);
const chargeLikeName = /^(Porto|Iva|Gross|Net|Netto)$/;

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

/** It names a tax, shipping, a discount or a net or gross amount, as "zzgl. 19% MwSt." does. */
export function isCharge(text: string): boolean {
  return text.length <= maxLength && charge.test(text);
}

/** Unlike "VAT", "Porto" is also the name of a place, a person or a company. */
export function mayBeName(charge: string): boolean {
  return chargeLikeName.test(charge);
}
