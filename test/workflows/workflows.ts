// The GitHub workflows of this repository.

import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from '../support/harness/paths.js';

const FOLDER = join(ROOT, '.github', 'workflows');

export const WORKFLOW_FILES: readonly string[] = readdirSync(FOLDER).map((name) => join(FOLDER, name));
