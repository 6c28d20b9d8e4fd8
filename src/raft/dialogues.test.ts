import { join } from 'node:path';
import { goldenDialogues } from '../../test/support/fakes/golden.js';
import { play } from '../../test/support/raft-dialogue.js';

goldenDialogues('dialogues', join(import.meta.dirname, 'dialogues'), 25, play);
