import { join } from 'node:path';
import { goldenDialogues } from '../../../test/support/fakes/golden.js';
import { play } from '../../../test/support/quiescence-dialogue.js';

goldenDialogues('quiescence dialogues', join(import.meta.dirname, 'dialogues'), 10, play);
