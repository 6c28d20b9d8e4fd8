import { escapeControlCharacters } from '../../../../src/terminal-text.js';
import { refuseFormat, SilentExit } from '../../exit.js';
import type { Run } from '../../syntax/command-spec.js';
import { fromUtf8, warn, write, writeError } from '../../text.js';
import { createBundle } from './doctor/bundle.js';
import { consult } from './doctor/consult.js';
import { outputFile } from './doctor/output-file.js';
import { diagnosisJson, diagnosisText, exitCodeOf } from './doctor/print.js';
import { withRecipes } from './doctor/recipe-findings.js';

export const doctor: Run = async (context) => {
  const { writeOut } = context.global;
  if (writeOut !== 'simple' && writeOut !== 'json') refuseFormat(writeOut);
  const { bundle, skipRecipes } = context.options<{ readonly bundle: string; readonly skipRecipes: boolean }>();
  const save = bundle === '' ? undefined : outputFile(bundle);
  const ofMembers = await consult(context);
  const diagnosis = skipRecipes ? ofMembers : await withRecipes(ofMembers);
  const { response } = diagnosis;
  const columns = process.stdout.columns || undefined;
  write(
    fromUtf8(writeOut === 'json' ? `${JSON.stringify(diagnosisJson(response))}\n` : diagnosisText(response, columns)),
  );
  if (save !== undefined) {
    const { archive, missing } = await createBundle(diagnosis);
    save(archive);
    for (const part of missing) warn(fromUtf8(escapeControlCharacters(`the bundle lacks ${part}`)));
    writeError(`Bundle saved at ${bundle}. It has no values or secrets, but it names keys, users and addresses.\n`);
  }
  const exit = exitCodeOf(response);
  if (exit !== 0) throw new SilentExit(exit);
};
