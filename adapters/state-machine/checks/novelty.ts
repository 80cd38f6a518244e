/**
 * Chooses the commands that a leader checks: the first ones with each field, each kind of value and
 * each short text, such as a `type`, and a few later ones. It only sets the pace of the checks.
 */

/** Each novelty is checked this often. */
const checks = 3;

/** A field with more values, or an object with more fields, has data instead of a shape. */
const maxValues = 128;
const maxFields = 1024;
const maxTextLength = 64;
const maxDepth = 3;
const interval = 1024;

interface Count {
  passed: number;
}

class Field {
  readonly values = new Map<unknown, Count>();
  readonly fields = new Map<string, Field>();
  /** The last value that needed no check, and the last fields in their order. They save lookups. */
  known: unknown = this;
  readonly inOrder: Field[] = [];

  constructor(readonly key: string) {}
}

export class Novelty {
  private readonly root = new Field('');
  private fields = 0;
  private commands = 0;
  private novel: Count[] = [];

  /** Whether to check this command. If it passes, call `onPassed` before the next call. */
  isDue(command: unknown): boolean {
    if (this.novel.length > 0) this.novel = [];
    this.visit(this.root, command, maxDepth);
    return (this.commands += 1) % interval === 0 || this.novel.length > 0;
  }

  onPassed(): void {
    for (const count of this.novel) count.passed += 1;
  }

  private visit(field: Field, value: unknown, depth: number): void {
    const kind = kindOf(value);
    if (kind !== field.known && field.values.size < maxValues) this.count(field, kind);
    if (typeof value !== 'object' || value === null || depth === 0) return;
    // The first item stands for a list, and is the type of a tuple.
    if (Array.isArray(value)) return this.visitField(field, 0, '0', value[0], depth);
    if (ArrayBuffer.isView(value)) return;
    let at = 0;
    for (const key in value) {
      this.visitField(field, at, key, value[key as never], depth);
      at += 1;
      if (at === maxValues) return;
    }
  }

  private visitField(parent: Field, at: number, key: string, value: unknown, depth: number): void {
    let field = parent.inOrder[at];
    if (field?.key !== key) {
      field = parent.fields.get(key);
      if (field === undefined) {
        if (parent.fields.size === maxValues || this.fields === maxFields) return;
        parent.fields.set(key, (field = new Field(key)));
        this.fields += 1;
      }
      parent.inOrder[at] = field;
    }
    this.visit(field, value, depth - 1);
  }

  private count(field: Field, kind: unknown): void {
    let count = field.values.get(kind);
    if (count === undefined) field.values.set(kind, (count = { passed: 0 }));
    if (count.passed < checks) this.novel.push(count);
    else field.known = kind;
  }
}

const [aNumber, aText, anObject, other] = [{}, {}, {}, {}];

/** A small number may be a member of an enum. */
function kindOf(value: unknown): unknown {
  if (typeof value === 'string') return value.length <= maxTextLength ? value : aText;
  if (typeof value === 'number') return (value & 15) === value ? value : aNumber;
  if (typeof value === 'object') return value === null ? null : anObject;
  return typeof value === 'boolean' || value === undefined ? value : other;
}
