//! Block IPAM on a real store, and every order of its steps.
//!
//! What is known to go wrong with addresses of blocks, and the test that shows what happens here:
//!
//! | situation | test, or why there is none |
//! |---|---|
//! | the same request comes again, also after a restart, or after its answer was lost | `a_workload_gets_an_address_of_each_family_and_the_same_ones_again`, `a_server_that_starts_anew_gives_everybody_the_same_again`, `a_write_is_lost_or_late_while_two_nodes_want_one_block` |
//! | a workload gives back some of its addresses, or one of them twice | `an_address_that_is_given_back_twice_is_free_once` |
//! | a hundred workloads end at once, and one release is stale | `a_release_that_comes_late_holds_up_none_of_those_beside_it` |
//! | a release was judged before the address was assigned anew | `a_late_release_does_not_touch_a_later_allocation` |
//! | a handle stays behind without addresses, or counts more than it has | cannot happen: a handle is a line of the record that has its addresses, and nothing is counted |
//! | two addresses of one handle share what is known of the workload | intended: an allocation is one workload |
//! | handles differ only in case | `handles_that_differ_only_in_case_are_two_workloads` |
//! | two nodes ask for the same address at once | `of_two_nodes_that_ask_for_the_same_address_one_gets_it` |
//! | a workload comes back under another handle and names the address of the old one | `the_next_sandbox_of_a_pod_takes_over_the_address_that_it_names` |
//! | the ledger was lost while workloads run | `what_workloads_have_is_entered_anew_into_a_ledger_that_was_lost` |
//! | two workloads use one address, whatever the ledger says | `a_pod_that_shows_an_address_which_is_not_its_own_is_named_and_nothing_is_freed` |
//! | an address of a reservation is asked for by name | `this_very_address_is_given_if_nobody_has_it` |
//! | two nodes want one block, and the loser or the winner dies | `two_nodes_and_two_processes_of_one_want_the_only_block` |
//! | many first requests, or two processes, of one node | `twenty_first_requests_at_once_take_one_block_and_share_writes`, `two_processes_of_one_node_take_one_block_for_it` |
//! | a block is given up while somebody assigns from it | `a_block_is_given_up_by_one_process_while_another_one_takes_it` |
//! | whoever gives a block up, or takes one, is cut off in between | `a_block_whose_deletion_was_cut_off_is_deleted_by_the_next_request`, `a_block_that_was_taken_and_never_listed_goes_when_its_node_is_vacated` |
//! | a node has reached its limit of blocks | `the_limit_of_blocks_holds_for_each_family_and_is_told` |
//! | no block is left, with and without strict affinity | `with_strict_affinity_the_error_names_it_and_the_pool`, `a_node_that_finds_no_block_borrows_one_address_and_gives_it_back` |
//! | a node has only borrowed addresses | `a_node_that_only_borrows_fits_together_with_the_rest` |
//! | a node of two families loses its last block of one | `a_node_keeps_its_last_block_of_each_family` |
//! | a node has reached its limit, and its blocks are full of leaks | `a_node_whose_blocks_are_full_of_leaks_assigns_again_once_they_are_collected` |
//! | records of an older form lack the type of their affinity | cannot happen: there is one form, and an affinity has no type |
//! | each release from a pool that is gone lists all blocks | cannot happen: a release is one swap on one record, whatever became of the pool |
//! | a block changes from one node to another | cannot happen: a block is deleted and made anew |
//! | names of blocks that are too long | cannot happen: they come from the range, and records have the names of nodes |
//! | a request is for more than a block has | `a_request_for_more_than_a_block_has_takes_several_and_gives_all_back` |
//! | as many requests at once as there are addresses | `as_many_requests_as_there_are_addresses_all_get_one` |
//! | any order of assigning and releasing | `after_any_assigning_and_releasing_the_whole_pool_can_be_given` |
//! | thousands of nodes, or a large pool that is full | `an_address_costs_as_much_beside_a_thousand_nodes_and_a_full_pool_as_alone`; the search fails if anything is listed on the way to an address |
//! | a pool is made anew with other blocks or addresses | `a_pool_is_replaced_by_one_with_larger_blocks_while_its_blocks_are_taken`, `a_pool_that_is_made_anew_with_other_addresses_serves_only_those` |
//! | a pool is deleted while it is used, and another one overlaps | `a_pool_that_is_deleted_serves_nobody_and_goes_with_its_last_block`, `the_younger_of_two_pools_with_the_same_addresses_is_not_used` |
//! | addresses come back when no pool is left | `addresses_come_back_also_when_no_pool_is_left` |
//! | a pool does not select a node any more | `a_node_that_a_pool_does_not_select_any_more_gives_its_empty_blocks_up` |
//! | a request names a pool that is not for the node | `a_pool_that_is_named_has_to_be_for_the_node_all_the_same` |
//! | a pool is for some workloads only | `a_pool_serves_only_the_workloads_that_it_is_for` |
//! | a pool is only for those who name it, or one is named for each family | `a_pool_serves_the_nodes_and_requests_that_it_is_for`, `a_request_may_name_a_pool_for_each_family` |
//! | blocks of a size that no node could fill, and ranges that are none | `a_pool_that_no_node_could_use_is_refused_when_it_is_made`, `the_largest_block_can_be_filled`, `a_record_without_room_says_so_and_takes_what_is_smaller` |
//! | the smallest pools, and IPv6 pools of any length | `each_address_of_the_smallest_pools_is_given_once`, `ipv6_pools_of_every_length_give_any_address_and_their_last_one` |
//! | a pool counts as more or less than full | `a_full_network_with_a_router_is_full_in_the_numbers_too` |
//! | no configuration is there, or it cannot be read | `a_configuration_that_cannot_be_read_stops_nobody_and_none_is_written` |
//! | addresses are used again within seconds | `a_released_address_is_the_last_to_be_given_out_again`, `a_released_address_rests_and_only_its_owner_gets_it_back_earlier`, `a_node_on_which_all_free_addresses_rest_takes_another_block` |
//! | a workload starts again while its address rests | `a_workload_that_starts_again_gets_the_address_that_it_names_although_it_rests` |
//! | clocks of nodes differ | `a_wrong_clock_neither_ends_a_rest_early_nor_prolongs_it_for_ever` |
//! | a node or pool goes while addresses rest | `a_node_that_is_gone_is_vacated_at_once_also_if_addresses_rest`, `a_block_whose_last_address_rests_goes_after_that` |
//!
//! And what is known to go wrong when addresses are collected that nobody has any more. These tests also run on a file, in
//! `store-sqlite`, and `tests/kubernetes/collector.rs` tries pods and nodes of a real cluster.
//!
//! | situation | test, or why there is none |
//! |---|---|
//! | a pod shows one of its two addresses | `a_pod_that_shows_only_one_of_its_addresses_keeps_both_and_gives_both_back` |
//! | an address was released and assigned again since it was judged | `a_handle_that_was_assigned_again_is_a_leak_for_the_whole_grace_again`, `a_pod_comes_back_while_the_address_that_it_has_left_behind_is_released` |
//! | hundreds of nodes are deleted, and one of them cannot be cleaned | `of_many_deleted_nodes_one_that_cannot_be_cleaned_stops_no_other`, `hundreds_of_deleted_nodes_are_cleaned_in_one_scan_although_one_fails` |
//! | a node comes back before a slow collector has released its tunnel | `a_node_is_deleted_and_comes_back_while_its_addresses_are_released` |
//! | one request for each address | `many_leaks_of_a_node_cost_as_many_requests_as_one` |
//! | the next pod of a name waits for a node, and the node of the one before is deleted | `an_address_on_a_deleted_node_does_not_wait_for_the_next_pod_of_its_name` |
//! | evicted pods keep their addresses | `a_pod_that_has_ended_holds_nothing` |
//! | an address names a handle that is not there, or in another spelling | cannot happen: the handle is where the address is |
//! | empty blocks of two addresses stay | `blocks_that_stay_empty_go_back_and_a_node_keeps_one` |
//! | nodes lose blocks while they move from another address management | `a_node_that_is_moved_from_another_address_management_keeps_its_empty_blocks` |
//! | what is remembered of nodes that are gone grows for ever | `nothing_is_written_or_remembered_when_nothing_leaks`, `nothing_is_remembered_of_thousands_of_nodes_blocks_and_pods_that_came_and_went` |
//! | a deleted node has dead pods and tunnels only | `one_pass_cleans_a_deleted_node_of_pods_tunnels_and_blocks` |
//! | pods that have ended, and all that is written on pods, fill the memory | `nothing_is_remembered_of_thousands_of_nodes_blocks_and_pods_that_came_and_went`; of a pod, only the fields of the kind `Pod` are read |
//! | the collector starts, and its view is not complete yet | `a_pod_that_the_collector_has_not_seen_yet_keeps_its_address`, `a_node_that_the_collector_has_not_seen_yet_keeps_its_addresses` |
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic)]

mod assign;
mod edges;
mod ground;
mod histories;
mod leaks;
mod many;
mod pools;
mod rest;
mod search;
mod world;

/// The searches ask for millions of small things.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;
