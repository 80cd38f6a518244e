/** Values as `valueCodec` supports them. */
import * as fc from 'fast-check';

export const text = fc.string({ unit: 'binary' }).filter((each) => each !== '__proto__');
export const plainValue = fc.letrec((tie) => ({
  value: fc.oneof(
    { depthSize: 'small' },
    fc.constantFrom(null, undefined, true, false, Infinity, NaN),
    fc.double().map((each) => each + 0),
    fc.maxSafeInteger().map((each) => each + 0),
    fc.bigInt(),
    text,
    fc.uint8Array(),
    fc.date({ noInvalidDate: true }),
    fc.array(tie('value')),
    fc.dictionary(text, tie('value'), { noNullPrototype: true }),
  ),
})).value;
