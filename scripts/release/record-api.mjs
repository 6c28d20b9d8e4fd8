// Records the exported declarations of a built checkout in the baseline, without comments.
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join, relative, resolve } from 'node:path';
import { Extractor, ExtractorConfig } from '@microsoft/api-extractor';
import { BASELINE, entryPoints } from './baseline.mjs';
import { compilerOptionsOf, ts } from './typescript.mjs';

/** Writes all declarations that `entry` reaches into the file `target`, and returns their number. */
function rollUp(project, entry, target) {
  // Without a tsconfig file, the compiler would look for Node's types in the working directory.
  const typeRoots = [join(project, 'node_modules', '@types')];
  const configObject = {
    projectFolder: project,
    mainEntryPointFilePath: entry,
    compiler: { overrideTsconfig: { compilerOptions: { ...compilerOptionsOf(project), typeRoots }, files: [entry] } },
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
  rmSync(join(BASELINE, 'api'), { recursive: true, force: true });
  for (const [name, entry] of entryPoints(root)) {
    const target = resolve(BASELINE, 'api', name);
    const count = rollUp(root, entry, target);
    process.stdout.write(`${relative('.', target)}: ${count} declarations\n`);
  }
}
