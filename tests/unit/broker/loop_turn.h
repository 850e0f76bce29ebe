/* SPDX-License-Identifier: Apache-2.0
 *
 * loop_turn.h -- runs one turn of an event loop, and times the waits that consist of turns.
 */
#ifndef TESTS_BROKER_LOOP_TURN_H
#define TESTS_BROKER_LOOP_TURN_H

#include <stdint.h>

struct io_loop;

void loop_turn(struct io_loop *loop);
/* Returns the calling thread's processor time, which is the clock for the deadline of a wait.  A
 * turn never sleeps, so this clock keeps pace with the wall clock on an idle machine.  On a busy
 * machine it slows down together with the work that the test waits for. */
uint64_t thread_cpu_ns(void);

#endif
