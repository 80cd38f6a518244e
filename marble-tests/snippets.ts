/**
 * The programs in a document: a block without imports continues the one before it. They are written
 * to files in the package, so that their imports are found as a user's are.
 */
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import ts from 'typescript';

const root = fileURLToPath(new URL('../', import.meta.url));

export class Snippets {
  /** The TypeScript programs of the document, in order. */
  readonly programs: readonly string[];
  readonly text: string;
  private readonly folder: string;

  constructor(documents: string | readonly string[], name: string) {
    this.folder = join(root, 'tmp', name);
    this.text = [documents]
      .flat()
      .map((page) => readFileSync(join(root, page), 'utf8'))
      .join('\n');
    this.programs = [...this.text.matchAll(/```ts\n([\s\S]*?)```/g)].reduce<string[]>(
      (list, [, block = '']) => {
        if (/^import /m.test(block)) list.push(block);
        else list.push(`${list.pop() ?? ''}\n${block}`);
        return list;
      },
      [],
    );
  }

  write(text: string, name: string, extension = 'ts'): string {
    mkdirSync(this.folder, { recursive: true });
    const file = join(this.folder, `${name}.${extension}`);
    writeFileSync(file, text);
    return file;
  }

  /** Writes JavaScript, as a user's build does. Returns the path. */
  compile(text: string, name: string): string {
    const options = { module: ts.ModuleKind.ESNext, target: ts.ScriptTarget.ES2022 };
    const file = this.write(text, name).replace(/ts$/, 'js');
    writeFileSync(file, ts.transpile(text, options));
    return file;
  }

  async start<T>(text: string, name: string): Promise<T> {
    return (await import(/* @vite-ignore */ this.write(text, name))) as T;
  }

  /** The errors of the compiler for the programs. */
  compileErrors(): string[] {
    return errorsOf(this.programs.map((text, at) => this.write(text, `compiled-${at + 1}`)));
  }

  remove(): void {
    rmSync(this.folder, { recursive: true, force: true });
  }
}

export function errorsOf(files: readonly string[]): string[] {
  const { config } = ts.readConfigFile(join(root, 'tsconfig.json'), (name) =>
    ts.sys.readFile(name),
  ) as { config: unknown };
  const { options } = ts.parseJsonConfigFileContent(config, ts.sys, root);
  // Without paths, imports lead to the built declarations, as a user's do.
  const program = ts.createProgram(files, { ...options, paths: {}, noUnusedLocals: false });
  return files
    .flatMap((file) => ts.getPreEmitDiagnostics(program, program.getSourceFile(file)))
    .map(({ file, messageText }) => `${file?.fileName}: ${JSON.stringify(messageText)}`);
}
