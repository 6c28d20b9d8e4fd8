// Records the .proto files and the exported declarations of a built checkout (default: this one) as the baseline.
// Comments are removed, so that the baseline changes only with the interface. For this checkout, it also records the
// names of the flags and commands. See docs/releasing.md.
import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { Extractor, ExtractorConfig } from '@microsoft/api-extractor';
import { BASELINE, entryPoints } from './baseline.mjs';
import { recordNames } from './released-names.mjs';
import { ts } from './typescript.mjs';

const root = resolve(process.argv[2] ?? '.');

/** Writes all declarations that `entry` reaches into the file `target`. */
function rollUp(entry, target) {
  const configObject = {
    projectFolder: root,
    mainEntryPointFilePath: entry,
    compiler: { tsconfigFilePath: join(root, 'tsconfig.json') },
    dtsRollup: { enabled: true, untrimmedFilePath: target },
    tsdocMetadata: { enabled: false },
  };
  const config = ExtractorConfig.prepare({ configObject, packageJsonFullPath: join(root, 'package.json') });
  const messageCallback = (message) => {
    message.handled = true;
  };
  Extractor.invoke(config, { localBuild: true, messageCallback });
  const source = ts.createSourceFile(target, readFileSync(target, 'utf8'), ts.ScriptTarget.Latest);
  writeFileSync(target, ts.createPrinter({ removeComments: true, newLine: ts.NewLineKind.LineFeed }).printFile(source));
}

const STRING_OR_COMMENT = /("[^"\n]*")|\/\/.*|\/\*[\s\S]*?\*\//g;
const withoutComments = (proto) => proto.replace(STRING_OR_COMMENT, '$1').replace(/\s+\n/g, '\n').trimStart();

const entries = entryPoints(root);
for (const folder of ['api', 'proto']) {
  rmSync(join(BASELINE, folder), { recursive: true, force: true });
  mkdirSync(join(BASELINE, folder), { recursive: true });
}
for (const [name, entry] of entries) rollUp(entry, resolve(BASELINE, 'api', name));
for (const name of readdirSync(join(root, 'proto')).filter((file) => file.endsWith('.proto')))
  writeFileSync(join(BASELINE, 'proto', name), withoutComments(readFileSync(join(root, 'proto', name), 'utf8')));
if (process.argv[2] === undefined) await recordNames();
