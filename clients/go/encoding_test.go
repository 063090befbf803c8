package leasehold

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"math"
	"math/big"
	"reflect"
	"strconv"
	"testing"
	"time"
)

type money struct{ cents int }

type writeOnly struct{ cents int }

func (w writeOnly) MarshalJSON() ([]byte, error) { return json.Marshal(map[string]int{"c": w.cents}) }

// replayOf stores a text as another client would, and replays it.
func replayOf[T any](t *testing.T, c *Client, stored string) (T, error) {
	t.Helper()
	key := Payload(stored + reflect.TypeOf(new(T)).String()).value.(string)
	want(t, check(c.acquire(background, onKey("idempotent", key), []Option{long})).finish([]byte(stored)), nil)
	return Idempotent[T](background, c, key, nil)
}

func TestAReplayKeepsTheDigitsOfANumber(t *testing.T) {
	t.Parallel()
	c := open(t, "memory:")
	for text, wanted := range map[string]any{
		"900": 900.0, "0.1": 0.1, "10.0": 10.0, "1e+30": 1e30, "9007199254740992": float64(1 << 53),
		"9007199254740993": nil, "1152921504606846976": nil, "-1152921504606847000": nil, "0.12345678901234567891": nil, "1e999": nil,
	} {
		if wanted == nil {
			wanted = json.Number(text)
		}
		equal(t, check(replayOf[any](t, c, text)), wanted)
		equal(t, check(replayOf[map[string]any](t, c, `{"a":[`+text+`]}`))["a"].([]any)[0], wanted)
		type inner struct{ N any }
		equal(t, check(replayOf[map[int]struct{ inner }](t, c, `{"1":{"N":`+text+`}}`))[1].N, wanted)
	}
	equal(t, check(replayOf[any](t, c, "1 of 2")), any("1 of 2"))
}

func TestTypedResultsOfOtherLanguagesAreRead(t *testing.T) {
	t.Parallel()
	c := open(t, "memory:")
	equal(t, check(replayOf[string](t, c, "leasehold-result/1 python [\"a b\"]\n\"9.50\"")), "9.50")
	equal(t, check(replayOf[uint64](t, c, "leasehold-result/1 node n\n18446744073709551615")), math.MaxUint64)
	want(t, errOf(replayOf[string](t, c, "leasehold-result/2 node n\n1")), ErrNoResult)
	want(t, errOf(replayOf[any](t, c, "leasehold-result/10\n1")), ErrNoResult)
}

func TestAResultOfAnotherTypeIsNotReplayedAsEmpty(t *testing.T) {
	t.Parallel()
	c := open(t, "memory:")
	check(replayOf[struct{}](t, c, `{"Cents":9}`))
	check(replayOf[struct{ Fee int }](t, c, `{"Fee":0}`))
	check(replayOf[writeOnly](t, c, `{"c":0}`))
	equal(t, check(replayOf[struct{ Fee int }](t, c, `{"Fee":1,"Cents":9}`)).Fee, 1)
	want(t, errOf(replayOf[*struct{ Renamed int }](t, c, `{"Cents":9}`)), ErrNoResult)
	want(t, errOf(replayOf[int](t, c, `{"Cents":9}`)), ErrNoResult)
}

type pointerWriteOnly struct{ cents int }

func (w *pointerWriteOnly) MarshalJSON() ([]byte, error) { return json.Marshal(w.cents) }

func TestAPointersEncodingIsUsedIfItCanBeReplayed(t *testing.T) {
	t.Parallel()
	c := open(t, "memory:")
	for _, n := range []int64{9, 1} {
		sum := check(Idempotent(background, c, "big", returning(*big.NewInt(n)), long))
		equal(t, sum.Int64(), 9)
	}
	expectNoReplay(t, c, pointerWriteOnly{9})
}

func TestANestedIdTimesOutAsInProgress(t *testing.T) {
	t.Parallel()
	c := open(t, "memory:")
	for _, wait := range []time.Duration{0, time.Second} {
		_, err := Idempotent(background, c, "k", func(ctx context.Context, _ uint64) (int, error) {
			return Idempotent(ctx, c, "k", returning(1), Wait(wait))
		}, long)
		want(t, err, ErrInProgress)
		equal(t, errors.Is(err, ErrNested), false)
	}
}

func TestAGoroutineOfTheWorkGetsItsResult(t *testing.T) {
	t.Parallel()
	c := open(t, "memory:")
	var replayed int
	var ended <-chan error
	check(Idempotent(background, c, "k", func(ctx context.Context, _ uint64) (int, error) {
		ended = later(func() (err error) {
			ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), patience)
			defer cancel()
			replayed, err = Idempotent(ctx, c, "k", returning(2), Wait(patience))
			return err
		})
		time.Sleep(100 * time.Millisecond) // usually lets the other call start first, but either order is valid
		return 1, nil
	}, long))
	want(t, receive(t, ended), nil)
	equal(t, replayed, 1)
}

func TestNoResultOfAnInnerIdDoesNotSayDone(t *testing.T) {
	t.Parallel()
	c := open(t, "memory:")
	_, err := Idempotent(background, c, "outer", func(ctx context.Context, _ uint64) (int, error) {
		return 0, errors.Join(io.EOF, errOf(Idempotent(ctx, c, "inner", returning(math.NaN()), long)))
	}, long)
	want(t, err, io.EOF)
	equal(t, errors.Is(err, ErrNoResult), false)
}

func TestWorkThatStopsEarlyLeavesTheIdFree(t *testing.T) {
	t.Parallel()
	c := open(t, "memory:")
	ctx, cancel := context.WithCancel(background)
	defer cancel()
	want(t, errOf(Idempotent(ctx, c, "k", func(ctx context.Context, _ uint64) (int, error) {
		cancel()
		return 1, ctx.Err()
	}, long)), context.Canceled)
	equal(t, check(Idempotent(background, c, "k", returning(10), long)), 10)
}

func TestASerializerStoresAResultAndAReplayIsTold(t *testing.T) {
	t.Parallel()
	c, replays := open(t, "memory:"), 0
	options := []Option{long, OnReplay(func() { replays++ }), Serializer(func(m money) (string, error) {
		if m.cents < 0 {
			return "", io.EOF
		}
		return strconv.Itoa(m.cents), nil
	}, func(text string) (money, error) {
		cents, err := strconv.Atoi(text)
		return money{cents}, err
	})}
	want(t, errOf(Idempotent[int](background, c, "k", nil, options...)), ErrInvalid)
	for i, cents := range []int{9, 1} {
		equal(t, check(Idempotent(background, c, "k", returning(money{cents}), options...)), money{9})
		want(t, errOf(Idempotent(background, c, "negative", returning(money{-1}), options...)), ErrNoResult)
		equal(t, replays, 2*i)
	}
	check(Idempotent(background, c, "text", returning("nine"), long))
	want(t, errOf(Idempotent[money](background, c, "text", nil, options...)), ErrNoResult)
}
