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

interface Field {
  readonly values: Map<unknown, Count>;
  readonly fields: Map<string, Field>;
}

const newField = (): Field => ({ values: new Map(), fields: new Map() });

export class Novelty {
  private readonly root = newField();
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
    const { values, fields } = field;
    if (values.size < maxValues) {
      const isText = typeof value === 'string' && value.length <= maxTextLength;
      const isLiteral = isText || typeof value === 'boolean' || value === null;
      const key = isLiteral || isSmall(value) ? value : typeof value;
      let count = values.get(key);
      if (count === undefined) values.set(key, (count = { passed: 0 }));
      if (count.passed < checks) this.novel.push(count);
    }
    if (typeof value !== 'object' || value === null || depth === 0) return;
    if (ArrayBuffer.isView(value)) return;
    let left = maxValues;
    // The first item stands for a list, and is the type of a tuple.
    for (const key in Array.isArray(value) ? firstItem : value) {
      let inner = fields.get(key);
      if (inner === undefined && fields.size < maxValues && this.fields < maxFields) {
        fields.set(key, (inner = newField()));
        this.fields += 1;
      }
      if (inner !== undefined) this.visit(inner, value[key as never], depth - 1);
      if ((left -= 1) === 0) return;
    }
  }
}

const firstItem = { 0: null };

/** Such a number may be a member of an enum. */
function isSmall(value: unknown): boolean {
  return typeof value === 'number' && (value & 15) === value;
}
