/**
 * Finds the changes of a module's types that break programs. It compares structures, so types may
 * move, and those that are not exported may be renamed.
 *
 * Assignability can't tell this: it accepts a removed option, and refuses each class with a private
 * member, and each new kind of action or warning.
 */
import ts from 'typescript';
import { exportsOf, isOwn, isPublic } from './compiler.js';

/** Who makes the values of a type. Programs must not have to give more, nor get less. */
type Maker = 'program' | 'library';

const { TypeFlags, SymbolFlags, ObjectFlags, SignatureKind } = ts;

const variantsOf = (type: ts.Type): readonly ts.Type[] => (type.isUnion() ? type.types : [type]);
const isObject = (type: ts.Type): boolean =>
  !!(type.flags & TypeFlags.Object) || type.isIntersection();
const isOptional = (property: ts.Symbol): boolean => !!(property.flags & SymbolFlags.Optional);
const within = (place: string, breaks: readonly string[]): string[] =>
  breaks.slice(0, 5).map((text) => place + text);

export class TypeChanges {
  private readonly checker: ts.TypeChecker;
  private readonly results = new Map<ts.Type, Map<ts.Type, Partial<Record<Maker, string[]>>>>();
  /** The declarations of the calls whose comparison is under way. */
  private readonly openCalls: ts.Signature['declaration'][] = [];

  /**
   * `handles`: interfaces that programs only get and pass back. Like classes, they may grow.
   * `internals`: files that no entry point exports, and whose types may change.
   */
  constructor(
    private readonly program: ts.Program,
    private readonly handles: readonly string[] = [],
    private readonly internals: readonly string[] = [],
  ) {
    this.checker = program.getTypeChecker();
  }

  breaks(oldFile: string, newFile: string): string[] {
    const exports = exportsOf(this.program, newFile);
    return [...exportsOf(this.program, oldFile)].flatMap(([name, old]) => {
      const now = exports.get(name);
      if (now === undefined) return [`${name} is removed`];
      const typeOf = (symbol: ts.Symbol): ts.Type =>
        old.flags & SymbolFlags.Value
          ? this.checker.getTypeOfSymbol(symbol)
          : this.checker.getDeclaredTypeOfSymbol(symbol);
      if (!takesSameTypeArguments(old, now)) return [`${name} has other type parameters`];
      return within(name, this.compare(typeOf(old), typeOf(now), 'library'));
    });
  }

  private compare(old: ts.Type, now: ts.Type, maker: Maker): string[] {
    if (old === now) return [];
    const byType = this.results.get(old) ?? new Map<ts.Type, Partial<Record<Maker, string[]>>>();
    const known = byType.get(now) ?? {};
    this.results.set(old, byType.set(now, known));
    if (known[maker] === undefined) {
      // Ends the recursion of a type that refers to itself.
      known[maker] = [];
      known[maker] = this.compareAnew(old, now, maker);
    }
    return known[maker];
  }

  private compareAnew(old: ts.Type, now: ts.Type, maker: Maker): string[] {
    const { checker } = this;
    // A program does not give a new type parameter, so it gets the default.
    const fallback = old.flags & TypeFlags.TypeParameter ? undefined : now.getDefault();
    if (fallback) return this.compare(old, fallback, maker);
    if (old.isUnion() || now.isUnion()) return this.compareUnions(old, now, maker);
    if (isObject(old) && isObject(now)) {
      const [a, b] = [this.foreignGeneric(old), this.foreignGeneric(now)];
      if (a && a.target === b?.target) {
        const next = checker.getTypeArguments(b);
        return checker
          .getTypeArguments(a)
          .flatMap((each, at) => this.compare(each, next[at] ?? each, maker));
      }
      // The library may return an interface that extends the old type.
      const isExtended = a && !b && maker === 'library' && this.basesOf(now).includes(a.target);
      if ((!a && !b) || isExtended)
        return [...this.compareProperties(old, now, maker), ...this.compareCalls(old, now, maker)];
    }
    const [given, taken] = maker === 'program' ? [old, now] : [now, old];
    const [before, after] = [checker.typeToString(old), checker.typeToString(now)];
    const fits =
      before === after || taken.flags & TypeFlags.Void || checker.isTypeAssignableTo(given, taken);
    if (fits) return [];
    if (!isSameConditional(old, now)) return [` was ${before}, and is ${after}`];
    return (old.aliasTypeArguments ?? []).flatMap((each, at) =>
      this.compare(each, now.aliasTypeArguments?.[at] ?? each, maker),
    );
  }

  /** An array, a promise, an Observable …: only its type arguments can change. */
  private foreignGeneric(type: ts.Type): ts.TypeReference | null {
    const reference = type as ts.TypeReference;
    const isForeign = type.getSymbol()?.declarations?.some(isOwn) !== true;
    return isForeign && reference.objectFlags & ObjectFlags.Reference ? reference : null;
  }

  /** The foreign generics that an interface extends. */
  private basesOf(type: ts.Type): ts.Type[] {
    const bases = ((type as Partial<ts.TypeReference>).target ?? type).getBaseTypes() ?? [];
    return bases.flatMap((base) => this.foreignGeneric(base)?.target ?? []);
  }

  /** Each variant stays. A union of the library may get more of the same sort, but not `null`. */
  private compareUnions(old: ts.Type, now: ts.Type, maker: Maker): string[] {
    const lost = variantsOf(old).flatMap((variant) => {
      if (maker === 'library' && variant.flags & (TypeFlags.Null | TypeFlags.Undefined)) return [];
      const alike = variantsOf(now).filter((each) => this.tagOf(each) === this.tagOf(variant));
      const [closest] = alike
        .map((each) => this.compare(variant, each, maker))
        .sort((a, b) => a.length - b.length);
      return closest ?? [` can no longer be ${this.checker.typeToString(variant)}`];
    });
    if (maker === 'program') return lost;
    const isKnown = (type: ts.Type): boolean =>
      variantsOf(old).some((each) =>
        old.isUnion()
          ? each.flags === type.flags || (isObject(each) && isObject(type))
          : this.compare(each, type, maker).length === 0,
      );
    const added = variantsOf(now).filter((each) => !isKnown(this.byDefault(each)));
    return [...lost, ...added.map((each) => ` can now be ${this.checker.typeToString(each)}`)];
  }

  /** Resolves `T['field']` with the default of `T`, as for a program that does not give `T`. */
  private byDefault(type: ts.Type): ts.Type {
    if (!(type.flags & TypeFlags.IndexedAccess)) return type;
    const { objectType, indexType } = type as ts.IndexedAccessType;
    if (!indexType.isStringLiteral()) return type;
    const field = objectType.getDefault()?.getProperty(indexType.value);
    return field ? this.checker.getTypeOfSymbol(field) : type;
  }

  /** Variants with different tags need no comparison. */
  private tagOf(variant: ts.Type): string {
    const property = variant.getProperty('type');
    const tag = property && this.checker.getTypeOfSymbol(property);
    return tag?.isStringLiteral() ? tag.value : String(isObject(variant));
  }

  private compareProperties(old: ts.Type, now: ts.Type, usualMaker: Maker): string[] {
    const { checker } = this;
    const symbol = old.aliasSymbol ?? old.getSymbol();
    const file = symbol?.declarations?.[0]?.getSourceFile().fileName;
    if (this.internals.some((each) => file?.endsWith(each))) return [];
    const isHandle =
      symbol && (symbol.flags & SymbolFlags.Class || this.handles.includes(symbol.name));
    const maker = isHandle ? 'library' : usualMaker;
    const [before, after] = [propertiesOf(old), propertiesOf(now)];
    const changed = [...before].flatMap(([name, property]) => {
      const next = after.get(name);
      if (next === undefined) return [`.${name} is removed`];
      return within(
        `.${name}`,
        this.compare(checker.getTypeOfSymbol(property), checker.getTypeOfSymbol(next), maker),
      );
    });
    const required = [...after].filter(([name, property]) => {
      const earlier = before.get(name);
      return maker === 'program' && !isOptional(property) && (!earlier || isOptional(earlier));
    });
    const [values, next] = [old.getStringIndexType(), now.getStringIndexType()];
    if (values)
      changed.push(...within('[]', next ? this.compare(values, next, maker) : [' is removed']));
    return [...changed, ...required.map(([name]) => `.${name} is now required`)];
  }

  private compareCalls(old: ts.Type, now: ts.Type, maker: Maker): string[] {
    return [SignatureKind.Call, SignatureKind.Construct].flatMap((kind) => {
      const overloadsOf = (type: ts.Type): ts.Signature[] =>
        this.checker
          .getSignaturesOfType(type, kind)
          .filter(({ declaration }) => !declaration || isPublic(declaration));
      return overloadsOf(old).flatMap((call) => {
        // A generic call such as `command.use(guard)` returns a new type at each depth.
        if (this.openCalls.filter((each) => each && each === call.declaration).length > 1)
          return [];
        this.openCalls.push(call.declaration);
        const tries = overloadsOf(now).map((each) => this.compareCall(call, each, maker));
        this.openCalls.pop();
        return tries.sort((a, b) => a.length - b.length)[0] ?? ['() is removed'];
      });
    });
  }

  private compareCall(old: ts.Signature, now: ts.Signature, maker: Maker): string[] {
    const caller = maker === 'library' ? 'program' : 'library';
    const neededBy = ({ parameters }: ts.Signature): number =>
      parameters.filter(
        ({ valueDeclaration: node }) =>
          node &&
          ts.isParameter(node) &&
          !node.dotDotDotToken &&
          !this.checker.isOptionalParameter(node),
      ).length;
    if (caller === 'program' && neededBy(now) > neededBy(old)) return ['() needs more arguments'];
    const changed = old.parameters.flatMap(({ name }, at) =>
      at < now.parameters.length
        ? within(
            `(${name})`,
            this.compare(
              old.getTypeParameterAtPosition(at),
              now.getTypeParameterAtPosition(at),
              caller,
            ),
          )
        : [`(${name}) is removed`],
    );
    return [
      ...changed,
      ...within('()', this.compare(old.getReturnType(), now.getReturnType(), maker)),
    ];
  }
}

/** Whether both are an unresolved conditional type with the same definition. */
function isSameConditional(old: ts.Type, now: ts.Type): boolean {
  const [before, after] = [old, now].map((type) => type.aliasSymbol?.declarations?.[0]?.getText());
  return !!(old.flags & now.flags & TypeFlags.Conditional) && !!before && before === after;
}

function propertiesOf(type: ts.Type): ReadonlyMap<string, ts.Symbol> {
  const visible = type
    .getProperties()
    .filter(({ name, declarations = [] }) => !name.startsWith('#') && declarations.every(isPublic));
  // The compiler numbers the names of symbol keys.
  return new Map(visible.map((property) => [property.name.replace(/@\d+$/, ''), property]));
}

function takesSameTypeArguments(old: ts.Symbol, now: ts.Symbol): boolean {
  const [before = [], after = []] = [old, now].map(
    ({ declarations }) =>
      (declarations?.[0] as ts.InterfaceDeclaration | undefined)?.typeParameters,
  );
  const isNeeded = (each?: ts.TypeParameterDeclaration): boolean => !!each && !each.default;
  return (
    before.every(({ name }, at) => name.text === after[at]?.name.text) &&
    after.every((each, at) => !isNeeded(each) || isNeeded(before[at]))
  );
}
