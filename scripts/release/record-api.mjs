// Records the exported declarations of a built checkout in the baseline, without comments and without internals.
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, relative, resolve } from 'node:path';
import { Extractor, ExtractorConfig } from '@microsoft/api-extractor';
import { BASELINE, entryPoints, readJson } from './baseline.mjs';
import { withoutInternals } from './internals.mjs';
import { ts } from './typescript.mjs';

/** Copies the declarations of `root` to `copy`, without what the source in the working directory tags as internal. */
function copyPublic(root, copy) {
  for (const file of readdirSync(join(root, 'dist'), { recursive: true })) {
    if (!file.endsWith('.d.ts')) continue;
    const sourceFile = file.replace(/\.d\.ts$/, '.ts');
    const source = existsSync(sourceFile) ? readFileSync(sourceFile, 'utf8') : '';
    const target = join(copy, 'dist', file);
    mkdirSync(dirname(target), { recursive: true });
    writeFileSync(target, withoutInternals(readFileSync(join(root, 'dist', file), 'utf8'), source));
  }
  writeFileSync(join(copy, 'package.json'), readFileSync(join(root, 'package.json')));
  symlinkSync(join(root, 'node_modules'), join(copy, 'node_modules'));
}

/** Writes all declarations that `entry` reaches into the file `target`, and returns their number. */
function rollUp(project, compilerOptions, entry, target) {
  // Without a tsconfig file, the compiler would look for Node's types in the working directory.
  const typeRoots = [join(project, 'node_modules', '@types')];
  const configObject = {
    projectFolder: project,
    mainEntryPointFilePath: entry,
    compiler: { overrideTsconfig: { compilerOptions: { ...compilerOptions, typeRoots }, files: [entry] } },
    dtsRollup: { enabled: true, untrimmedFilePath: target },
    tsdocMetadata: { enabled: false },
  };
  const config = ExtractorConfig.prepare({ configObject, packageJsonFullPath: join(project, 'package.json') });
  const messageCallback = (message) => {
    message.handled = true;
  };
  Extractor.invoke(config, { localBuild: true, messageCallback });
  const source = ts.createSourceFile(target, readFileSync(target, 'utf8'), ts.ScriptTarget.Latest);
  writeFileSync(target, ts.createPrinter({ removeComments: true, newLine: ts.NewLineKind.LineFeed }).printFile(source));
  return source.statements.filter((node) => !ts.isImportDeclaration(node) && !ts.isExportDeclaration(node)).length;
}

/** @param {string} root The absolute path of a built checkout. */
export function recordApi(root) {
  const { compilerOptions } = readJson(join(root, 'tsconfig.json'));
  const copy = mkdtempSync(join(tmpdir(), 'hexkeep-baseline-'));
  try {
    copyPublic(root, copy);
    rmSync(join(BASELINE, 'api'), { recursive: true, force: true });
    for (const [name, entry] of entryPoints(copy)) {
      const target = resolve(BASELINE, 'api', name);
      const count = rollUp(copy, compilerOptions, entry, target);
      process.stdout.write(`${relative('.', target)}: ${count} declarations\n`);
    }
  } finally {
    rmSync(copy, { recursive: true, force: true });
  }
}
