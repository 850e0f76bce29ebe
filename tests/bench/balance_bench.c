/* SPDX-License-Identifier: Apache-2.0
 *
 * balance_bench.c -- measures how long the planner takes for 100 brokers and 100,000 partitions.
 */
#include "../unit/balance/random_cluster.h"

#include <stdio.h>
#include <time.h>

int main(void)
{
    static const uint32_t topic_sizes[] = {1, 20, 1000, 100000};
    for (uint32_t i = 0; i < 2 * sizeof topic_sizes / sizeof topic_sizes[0]; i++) {
        const struct cluster_shape shape = {100,    i % 2 ? 50 : 100,   3, 16,
                                            100000, topic_sizes[i / 2], 3};
        struct prng prng;
        struct balance_plan plan;
        prng_init(&prng, i);
        struct balance_input input = random_cluster(&prng, shape);
        clock_t begin = clock();
        balance_plan(&input, &plan);
        printf("topics of up to %u partitions, %u new brokers: %u moves in %.2f s of a core\n",
               shape.topic_size_max, shape.brokers - shape.used_brokers, plan.move_count,
               (double)(clock() - begin) / CLOCKS_PER_SEC);
        memory_free(plan.moves);
        random_cluster_free(&input);
    }
    return 0;
}
